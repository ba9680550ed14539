# The call is reported twice.
# Fails with: 40 remain, expected 70
0 cluster nodes=3 shards=1
0 apply limit=a per=key window=day terms=,100 strict
1000 ask limit=a key=ann cost=30 unsent served=twice
