# A node with no leader and no peer soon stops waiting for loans, for one spread limit or for several.
0 cluster seed=1 shards=3
2000 apply limit=a node=0 spread=yes terms=1000,1000
2500 apply limit=b node=0 spread=yes terms=1000,1000
4000 ask limit=a with=b node=2 every=100 times=10
6000 cut for=22000 node=2
13000 ask cost=50 every=100 limit=a node=2 times=60
20000 ask cost=50 every=100 limit=a node=2 times=60 with=b
