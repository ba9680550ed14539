# A node borrows from a spread limit in short bursts, and is flooded when the limit is full again.
# Fails with: at most 0.3 were left
0 cluster
0 apply limit=a terms=300/s,300 spread
1000 ask limit=a cost=3 times=60 every=2
2000 ask limit=a around cost=3 times=150 every=1
3000 ask limit=a cost=3 times=60 every=2
4000 ask limit=a around cost=3 times=150 every=1
5000 ask limit=a cost=3 times=60 every=2
6000 ask limit=a around cost=3 times=150 every=1
