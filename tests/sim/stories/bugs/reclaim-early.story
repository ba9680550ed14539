# Two nodes in turn are cut off with their shares while all are flooded.
# Fails with: at most 2.3 were left
0 cluster
0 apply limit=a terms=100/s,100 spread
1000 ask limit=a around cost=4 times=600 every=20
2000 cut node=1 for=4000
8000 cut node=2 for=4000
