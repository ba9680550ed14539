# A refused request for several limits peeks at the others, which must count what their advances hold.
0 cluster nodes=4 regions=3 seed=154
0 apply limit=b per=key terms=5/s,100
0 apply limit=a per=key regional terms=5/s,400
6998 ask key=t-cat limit=b cost=33
7018 ask key=t-cat limit=b
8638 ask key=t-cat limit=b cost=33 every=30 node=3 times=4 with=a
8638 ask key=t-cat limit=b cost=75 node=3 with=a
8638 ask key=t-cat limit=b cost=33 with=a
