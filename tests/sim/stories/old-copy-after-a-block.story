# Below cluster version 10, a request is refused as blocked, and its copy is charged when the block has ended.
0 cluster regions=3 seed=664380 version=9
0 apply limit=b terms=10/s,90
0 apply limit=a per=key plans.free=11/s,100 plans.gold=10/s,100 terms=blocked
540 apply limit=a per=key plans.free=11/s,100 plans.gold=10/s,100 terms=blocked
960 apply limit=a per=key terms=11/s,100
1150 ask key=t-cat limit=a cost=33 node=2
