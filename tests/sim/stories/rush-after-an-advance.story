# Two regions empty a key at once, when its advance has mostly melted.
0 cluster regions=3 shards=1
0 apply limit=a per=key regional terms=10/s,100
2000 ask key=bob limit=a node=1 cost=5
6000 ask key=bob limit=a node=1 cost=5 times=10
6000 ask key=bob limit=a node=0 cost=5 times=20
