# The refusal of a late copy counts towards no ban of a strict rate.
0 cluster
0 apply limit=b terms=,100 window=hour
0 apply limit=a ban=4 ban.for=60000 per=key terms=100/5s,100 strict
5000 weather for=5000 delay=400 late=150
5100 ask key=ann limit=a cost=0 times=100 every=30 around with=b
15000 ask key=ann limit=a cost=100
15100 ask key=ann limit=a cost=100 times=3 every=100
