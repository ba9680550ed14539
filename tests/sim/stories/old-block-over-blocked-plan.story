# At version 9, a key that is blocked twice stops refilling.
0 cluster version=9
2520 apply limit=a per=key terms=11/s,100
3420 ask key=t-cat limit=a cost=75
3440 apply limit=a keys.t-cat=free per=key plans.free=blocked terms=11/s,100
5940 apply limit=a keys.t-cat=blocked per=key plans.free=blocked terms=10/s,90
12140 apply limit=a per=key terms=10/s,90
