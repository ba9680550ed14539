# A sliding window refunds more than the bucket beside it, and then becomes a quota.
0 cluster
500 ask key=5:t-eve limit=a after=40 every=15 times=30 used=0
542 apply limit=a per=key sliding strict terms=100/5s,100
962 ask key=5:t-eve limit=a cost=10 times=2 used=10
1512 ask key=5:t-eve limit=a cost=75
2562 apply limit=a per=key terms=,5000 window=month
