# Reports of leases are lost while a key is flooded.
# Fails with: at most 0.3 were left
0 cluster
0 apply limit=a per=key terms=100/s,100
1000 ask limit=a key=ann around times=700 every=6
1200 weather lose=150 for=4000
