# A server is short of memory for two seconds, and its requests go on.
# Fails with: the server has been healthy for 15 s
0 cluster
0 apply limit=a terms=50/s,200 ceilings
500 ask limit=a node=0 times=200 every=100
1000 server node=0 memory for=2000
