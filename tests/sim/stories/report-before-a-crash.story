# A leader logs reports and crashes before it answers. The nodes send them to the next one.
0 cluster nodes=3 shards=1
0 apply limit=a per=key window=day terms=,1000
500 ask limit=a key=ann
1000 ask limit=a key=ann cost=30 unsent served=yes times=12 every=1 around
1008 crash leader=0 for=50
