# A listing that waits for one shard may have read another before midnight.
0 cluster nodes=4 shards=3
0 apply limit=a per=key terms=,100 window=day
3242 crash
3662 ask key=ann limit=a every=150 times=30
5482 midnight limit=a
6532 crash leader=0
7020 midnight limit=a in=600
7528 usage limit=a
