# The estimate is above the threshold, and the settled use is not.
# Fails with: a notice of 50 %, but its settled use was at most 10 %
0 cluster nodes=3 shards=1
0 apply limit=a per=key window=day terms=,100 notify strict
1000 ask limit=a key=ann cost=60 used=10 after=600
