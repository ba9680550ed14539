# The clients of another server ask at a node whose own server is short of memory.
# Fails with: the request is remote
0 cluster
0 apply limit=a terms=50/s,200 ceilings
500 ask limit=a node=0
500 server node=0 memory for=5500
3500 ask limit=a node=0 times=8 remote
