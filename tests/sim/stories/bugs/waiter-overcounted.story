# Three waiting requests are far from filling their part of --memory-max.
# Fails with: no queue can be full
0 cluster memory_max=200000
0 apply limit=a per=key terms=2/s,1 max_wait=3000
2000 ask limit=a node=0 times=3 wait=2500
