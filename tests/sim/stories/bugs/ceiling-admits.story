# Healthy servers are asked for more than their spread limit has.
# Fails with: at most 80 were left
0 cluster
0 apply limit=a terms=50/s,200 spread=yes ceilings
2000 ask limit=a cost=60 times=6 around
