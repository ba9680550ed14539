# A job fails, is refunded in full, and runs again with its id.
# Fails with: it repeats nothing that is billed
0 cluster nodes=3 shards=1
0 apply limit=a per=key window=day terms=,100 strict
1000 ask limit=a key=ann cost=30 used=0 after=100 id=anew
