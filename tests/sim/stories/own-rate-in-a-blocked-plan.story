# Two keys leave their own terms for a blocked plan. The second must not refill at the first one's rate.
0 cluster
0 apply limit=a keys.bob=50/s,4000 per=key plans.gold=blocked terms=2/s,100
1000 override key=ann limit=a terms=100/d,100
2000 ask key=ann limit=a cost=100
2000 ask key=bob limit=a cost=4000
3000 override key=bob limit=a terms=gold
4000 override key=ann limit=a terms=gold
9000 override key=ann limit=a terms=100/d,100
10000 ask key=ann limit=a
