# Refill that overflows while a chunk is logged pays nothing that is owed.
0 cluster disk=12 shards=3
3340 apply limit=b per=key terms=5/s,400
3360 ask key=ann limit=b after=600 cost=40 every=2 times=30 used=0
3362 apply limit=b per=key terms=5/s,60
6322 apply limit=b per=key terms=5/s,400
6324 ask key=ann limit=b times=100
