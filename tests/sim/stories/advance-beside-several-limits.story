# A bucket refills while a request of several limits holds its part. The advance is refunded in full.
0 cluster regions=3 seed=655349 shards=2
500 apply limit=b per=key prefix.t-c=50/s,200 regional terms=10/s,30
8314 apply limit=a in_flight=1 shadow
9214 ask key=t-cat limit=a
13254 ask key=t-cat limit=b cost=10 node=2
13254 ask key=t-cat limit=b around cost=60 every=300 times=8 with=a
13654 ask key=t-cat limit=b cost=3 times=2
