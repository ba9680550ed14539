# A key that is busy enough for leases is banned at another node.
# Fails with: the key is banned
0 cluster
0 apply limit=a per=key terms=200/s,200 ban=1 ban.for=5000
1000 ask limit=a key=ann node=1 times=300 every=8
2000 ask limit=a key=ann node=2 cost=200 times=3
