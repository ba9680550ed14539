# Below cluster version 10, a request is refused as too costly, and its copy is charged under a larger quota.
0 cluster regions=3 version=9
0 apply limit=a keys.t-cat=free per=key plans.free=,100 terms=,5000 window=day
1700 ask key=t-cat limit=a around cost=500 every=2 times=30
1740 apply limit=a per=key terms=,5000 window=day
