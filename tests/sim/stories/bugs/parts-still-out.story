# A spread limit gets one owner while a node is cut off with its share.
# Fails with: at most 1 were left
0 cluster
0 apply limit=a terms=100/s,100 spread
1000 ask limit=a around cost=2 times=600 every=10
3000 cut node=2 for=4000
3010 apply limit=a terms=100/s,100 spread=no
