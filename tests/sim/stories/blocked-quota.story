# A key that is blocked over the end of its window has its whole quota in the next.
0 cluster
0 apply limit=a per=key window=month terms=,1000
500 ask limit=a key=ann cost=1000
1000 override limit=a key=ann terms=blocked
1500 midnight limit=a
2500 clear limit=a key=ann
3500 ask limit=a key=ann
