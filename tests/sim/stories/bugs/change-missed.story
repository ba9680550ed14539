# A limit changes, and the replicas compare their state.
# Fails with: it keeps something else than most copies of the shard
0 cluster
0 apply limit=a per=key terms=1/d,100
500 apply limit=a per=key terms=1/d,50
6000 ask limit=a key=ann around times=3
