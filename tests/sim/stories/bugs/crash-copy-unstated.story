# A leader logs requests and crashes before it answers. The next one counts them again.
# Fails with: exact usage listed a/ann, but its use is 451, expected 331 to 361
0 cluster nodes=3 shards=1
0 apply limit=a per=key window=day terms=,1000
500 ask limit=a key=ann
1000 ask limit=a key=ann cost=30 times=12 every=1 around
1008 crash leader=0 for=50
