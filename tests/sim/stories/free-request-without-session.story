# A request that costs nothing is not told that the bucket is empty while its node has no session.
0 cluster regions=3 seed=602066 shards=3
0 apply limit=b terms=10/s,100
0 apply limit=a terms=10/s,100
1422 ask key=5:t-eve limit=a cost=0
