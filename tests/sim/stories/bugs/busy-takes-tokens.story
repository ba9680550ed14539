# A server that is short of memory refuses a key, which then asks at another node.
# Fails with: 70 remain, expected 80
0 cluster
0 apply limit=a per=key terms=100/d,100 ceilings
500 ask limit=a key=ann node=0
500 server node=0 memory for=6500
3500 ask limit=a node=0 cost=5 times=8 every=200
6000 ask limit=a node=1
