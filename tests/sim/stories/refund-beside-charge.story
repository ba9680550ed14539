# A refund overtakes the answer to a charge, and cancels its debt.
0 cluster nodes=4 regions=3 shards=2
14184 ask key=bob limit=a charge every=150 node=1 times=100
19366 apply limit=a charge per=key terms=,1000 window=day
21242 ask key=bob limit=a cost=750 every=300 times=8
21392 override key=bob limit=a terms=,5000
21544 ask key=bob limit=a after=40 cost=100 used=50
21588 clear key=bob limit=a
23458 midnight limit=a in=0
