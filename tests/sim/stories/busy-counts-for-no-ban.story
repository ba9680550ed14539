# A key waits for tokens while its server refuses another. Then it is refused for the first time.
0 cluster
0 apply limit=a per=key terms=1/s,10 max_wait=3000 ban=2 ceilings
1000 ask limit=a node=1 cost=10
1100 ask limit=a node=0 cost=3 wait=3000
1200 server node=0 memory for=3000
1800 ask limit=a key=bob node=0 cost=2 times=4 every=50
2500 ask limit=a node=1 cost=10
