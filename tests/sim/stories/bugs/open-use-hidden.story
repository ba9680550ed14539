# Nobody settles the reservation, so the bill is not exact.
# Fails with: its error is 0, and 40 are not settled
0 cluster nodes=3 shards=1
0 apply limit=a per=key window=day terms=,100
1000 ask limit=a key=ann cost=40 used=10
