# A rate's admission expires before it is sent, so the quota beside it goes back.
0 cluster nodes=3 shards=1 one_owner
0 apply limit=a per=key terms=1000/s,1000
0 apply limit=b per=key window=day terms=,10000
1000 ask limit=a with=b key=ann times=12 every=50 around
3000 ask limit=a with=b key=ann cost=3 times=3 every=50 around stalls
6000 usage limit=b
