# Credit that a new window drops does not count as its use.
0 cluster
5432 apply limit=a per=key terms=,5000 window=year
5582 ask key=10.0.0.1 limit=a cost=3750
6482 ask key=10.0.0.1 limit=a after=3000 cost=3 used=1
9086 apply limit=a charge per=key terms=,1000 window=year
10112 midnight limit=a in=30
