# All nodes stop at once. The shard must last until their advances are settled.
0 cluster nodes=5 regions=3 seed=612325 shards=2
0 apply limit=a per=key regional terms=1000/d,1000
14260 ask key=t-cat limit=a around every=2 times=30
14432 stop_all for=50
