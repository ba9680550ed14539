# A batch waits for a turn at its own slow limit, which has tokens. Its held calls are not hopeless.
0 cluster nodes=5 seed=755754 shards=2
0 apply limit=b max_wait=3000 terms=10/s,100
0 apply limit=a max_wait=500 terms=100/d,100
502 crash node=4
504 ask key=ann limit=b cost=33 times=8 wait=2500
1306 ask key=ann limit=b every=0 held node=2 times=12 wait=2500 with=a
