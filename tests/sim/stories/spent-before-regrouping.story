# A key that spent under its old terms refills at their rate, also if it is answered after the change.
0 cluster disk=12 nodes=4 seed=606950 shards=3
0 apply limit=b per=key terms=100/d,100
0 apply limit=a charge keys.bob=2/s,100 per=key prefix.a=20/s,100 prefix.t-c=5/s,400 priorities.low=200 terms=20/s,100
0 apply limit=throttle per=key terms=100/m,100
500 ask key=t-cat limit=throttle cost=10 every=30 times=8
500 ask key=t-cat limit=throttle cost=75 node=1
1302 reset key=bob limit=a
2202 ask key=bob limit=a
2602 apply limit=a charge keys.bob=2/s,100 node=2 per=key prefix.a=20/s,100 prefix.t-c=5/s,400 priorities.low=200 terms=20/s,100
2604 ask key=bob limit=a cost=10
2624 apply limit=a keys.bob=2/s,100 match_part=1 per=key prefix.t-=1000/d,1000 terms=20/s,100
2624 explain key=bob limit=a node=1
2644 ask key=bob limit=a
2644 ask key=5:t-eve limit=b with=a
