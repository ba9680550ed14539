# The leader is cut off with its share while all nodes are flooded.
# Fails with: at most 1 were left
0 cluster
0 apply limit=a terms=100/s,100 spread
1000 ask limit=a around cost=2 times=600 every=10
3000 cut leader=0 for=4000
