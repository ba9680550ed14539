# A request that is under way when a limit loses its windows may count if they come back.
0 cluster disk=12 rotate=2500 seed=532348 shards=3
2372 apply limit=b per=key terms=,100 window=month
4762 weather double=20 for=5000 lose=100
4912 ask key=t-cat limit=a every=0 patience=100 times=2 with=b
4912 apply limit=a node=2 terms=,30 window=day
13894 apply limit=b per=key terms=100/d,100
15136 apply limit=b per=key terms=20/s,100
29862 apply limit=b per=key terms=,30 window=year
