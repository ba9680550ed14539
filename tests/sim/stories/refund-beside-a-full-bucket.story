# A request that is returned to a full bucket loses the refill of its round trip.
0 cluster
0 apply limit=b strict terms=50/s,200
0 apply limit=a terms=100/d,100
2416 ask key=ann limit=b around cost=20 every=2 node=2 times=100 with=a
3216 ask key=ann limit=b every=150 times=30
