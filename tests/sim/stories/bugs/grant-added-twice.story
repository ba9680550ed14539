# Demand for a spread limit moves between nodes.
# Fails with: at most 4 were left
0 cluster
0 apply limit=a terms=100/s,300 spread
1000 ask limit=a node=1 cost=5 times=100 every=30
4000 ask limit=a node=2 cost=5 times=100 every=30
7000 ask limit=a around cost=5 times=150 every=10
