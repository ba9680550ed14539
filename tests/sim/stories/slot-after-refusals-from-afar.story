# A node that has refused many slots still waits for a grant whose mark is committed in another region.
0 cluster regions=3 seed=600186 shards=3
0 apply limit=a ban=4 hold=6000 in_flight=1 per=key
14064 ask key=10.0.0.1 limit=a node=1
14086 reset key=10.0.0.1 limit=a
20356 ask key=10.0.0.1 limit=a times=4
21208 ask key=10.0.0.1 limit=a every=300 node=2 times=8
