# A request lacks tokens and a slot. Only the queue for the slot is full.
0 cluster
0 apply limit=b max_wait=500 per=key terms=10/s,100
0 apply limit=a in_flight=1 max_wait=3000 max_waiting=2 per=key
5772 ask key=ann limit=a after=40
10686 ask key=ann limit=b around every=150 times=100 wait=300 with=a
11646 ask key=ann limit=b cost=10 times=30
