# A refund to a slow key that owes is credit, which overflowing refill cuts.
0 cluster
4438 ask key=ann limit=a cost=3 every=15 times=100
5358 apply limit=a per=key terms=5/s,400
8458 ask key=ann limit=a after=3000 every=2 times=100 used=0
8498 apply limit=a per=key terms=5/s,60
18730 apply limit=a per=key terms=5/s,400
