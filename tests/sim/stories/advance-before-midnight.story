# An advance ends before its window does.
0 cluster regions=3 shards=1
0 apply limit=a per=key regional terms=,1000 window=day
1500 midnight limit=a in=3000
2000 ask key=bob limit=a node=1
6000 ask key=bob limit=a node=1 times=9
7000 ask key=bob limit=a node=0 cost=1000
