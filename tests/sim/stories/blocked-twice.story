# What a key has spent goes on draining when it moves from one block to another.
0 cluster
13172 apply limit=a per=key terms=10/s,90
16652 ask key=ann limit=a cost=67
18522 apply limit=a keys.ann=blocked per=key terms=10/s,90
19374 apply limit=a keys.ann=free per=key plans.free=blocked terms=10/s,90
20826 apply limit=a per=key terms=10/s,90
