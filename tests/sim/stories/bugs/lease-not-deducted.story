# A key is flooded at a node that leases it.
# Fails with: at most 0.6 were left
0 cluster
0 apply limit=a per=key terms=100/s,100
1000 ask limit=a key=ann node=1 times=500 every=3
