# A client settles its reservation with nothing, and asks again.
# Fails with: 100 were refunded, expected 0
0 cluster
0 apply limit=a per=key strict sliding terms=100/d,100
500 ask limit=a key=ann cost=100 used=0 after=40
1500 ask limit=a key=ann cost=40
