# A refund fills the bucket early, and the advance must melt by then.
# Fails with: with it, 103.7 are spent of a burst of 100
0 cluster regions=3
0 apply limit=a per=key regional terms=10/s,100
2000 ask limit=a key=ann node=0 cost=45 used=0 after=600
2300 ask limit=a key=ann node=1 cost=5
5500 ask limit=a key=ann node=1 cost=5 times=10
5500 ask limit=a key=ann node=0 cost=5 times=20
