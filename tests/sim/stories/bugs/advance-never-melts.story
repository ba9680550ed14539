# Two regions empty a key at once, when its advance has mostly melted.
# Fails with: with it, 103.8 are spent of a burst of 100
0 cluster regions=3
0 apply limit=a per=key regional terms=10/s,100
2000 ask limit=a key=ann node=1 cost=5
6000 ask limit=a key=ann node=1 cost=5 times=10
6000 ask limit=a key=ann node=0 cost=5 times=20
