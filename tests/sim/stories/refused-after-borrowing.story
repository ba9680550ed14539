# A key's own limit refuses a request that has borrowed more than its node's bucket holds.
0 cluster
0 apply limit=b terms=100/m,100
0 apply limit=a per=key terms=100/m,100
1000 ask limit=a cost=90
1400 ask limit=b cost=75 node=1 with=a
4000 ask limit=b cost=2 every=50 times=35
7000 ask limit=b cost=5
