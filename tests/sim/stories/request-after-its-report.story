# A waiting request that arrives after its report is refused at once, and takes nothing.
0 cluster nodes=3 shards=1
0 apply limit=a per=key window=day terms=,1000 max_wait=3000
500 ask limit=a key=ann
1000 ask limit=a key=ann cost=30 wait=2500 unsent=yet served=no times=3 around
4000 usage limit=a
