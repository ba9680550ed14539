# A customer is on their plan again after a timed block.
0 cluster
0 apply limit=a per=key window=month terms=,100 plans.gold=,1000
500 override limit=a key=ann terms=gold
1000 override limit=a key=ann terms=blocked for=500
6000 ask limit=a key=ann
