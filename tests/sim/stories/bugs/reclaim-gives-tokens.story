# A node crashes when a spread limit is empty.
# Fails with: at most 0 were left
0 cluster
0 apply limit=a terms=1/d,100 spread
2000 ask limit=a cost=5 times=20 around
3000 crash node=1
10000 ask limit=a cost=5 times=20 around
