# A refund fills the bucket early, and the advance must melt by then.
0 cluster regions=3 shards=1
0 apply limit=a per=key regional terms=10/s,100
2000 ask key=bob limit=a node=0 cost=45 used=0 after=600
2300 ask key=bob limit=a node=1 cost=5
5500 ask key=bob limit=a node=1 cost=5 times=10
5500 ask key=bob limit=a node=0 cost=5 times=20
