# A client settles its reservation with most of its cost, and asks for more than it got back.
# Fails with: 100 were refunded, expected 20
0 cluster
0 apply limit=a per=key strict sliding terms=100/d,100
500 ask limit=a key=ann cost=100 used=80 after=40
1500 ask limit=a key=ann cost=40
