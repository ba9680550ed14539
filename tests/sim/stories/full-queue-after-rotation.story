# A waiter that finds the next leader's queue full is told so, and not that it may be charged.
0 cluster disk=12 rotate=6000 seed=535849 shards=3
2952 apply limit=a in_flight=2 max_wait=500 max_waiting=2 node=2 per=key
3874 ask key=5:t-eve limit=a every=2 times=100 wait=300
