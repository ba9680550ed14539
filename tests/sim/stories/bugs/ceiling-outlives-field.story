# A limit loses its ceilings while a server is short of memory.
# Fails with: the limit has no ceilings
0 cluster
0 apply limit=a per=key terms=100/d,100 ceilings
500 ask limit=a node=0
500 server node=0 memory for=6000
1500 apply limit=a per=key terms=100/d,100
4000 ask limit=a node=0 times=8
