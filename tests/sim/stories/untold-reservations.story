# Reservations of expired admissions stay open, so refill reduces the refund of an older one.
0 cluster
0 apply limit=c per=key terms=5/s,400
6290 ask key=ann limit=a after=3000 cost=75 used=0 with=c
6862 apply limit=a terms=100/m,100
6884 ask key=ann limit=a every=2 stalls times=100 used=7 with=c
8744 ask key=ann limit=a with=c
