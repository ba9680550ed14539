# A spread limit that was spent is backed up and restored.
# Fails with: at most 0 were left
0 cluster
0 apply limit=a terms=1/d,100 spread
2000 ask limit=a cost=5 times=20 around
3000 backup
4000 restore
12000 ask limit=a cost=5 times=20 around
