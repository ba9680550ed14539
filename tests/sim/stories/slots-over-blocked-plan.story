# A key under a blocked plan gets slots of its own. What it had spent goes on draining.
0 cluster
0 apply limit=a in_flight=5 per=key plans.free=5/s,100,3 plans.gold=blocked terms=5/s,100
1400 ask key=10.0.0.1 limit=a cost=10
2744 override key=10.0.0.1 limit=a terms=gold
2744 override key=10.0.0.1 limit=a terms=,,8
5188 override key=10.0.0.1 limit=a terms=free
