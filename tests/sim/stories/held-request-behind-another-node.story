# A request that waits for the log is served before the newer ones of another node.
0 cluster regions=3 seed=736189 shards=3
0 apply limit=c terms=30/d,30
4552 ask key=ann limit=c every=60 times=141
4864 ask key=5:t-eve limit=c node=2
