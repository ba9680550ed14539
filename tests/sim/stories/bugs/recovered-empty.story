# A shard is recovered with nothing withheld.
# Fails with: at least 85 were left
0 cluster
0 apply limit=a per=key terms=1/d,100
500 ask limit=a key=ann cost=10
2000 recover withhold=0
