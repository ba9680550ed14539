# Every node spends from its share when the limit gets a window. All requests get a decision, and the next window is exact.
0 cluster shards=2
0 apply limit=a terms=100/s,1000
2000 ask limit=a around times=200 every=20
3000 apply limit=a node=1 terms=,5000 window=day
8000 usage limit=a
9000 midnight limit=a
10000 ask limit=a around times=30 every=20 cost=200
12000 usage limit=a
