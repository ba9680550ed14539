# What a key spent under a removed pattern's rate does not count against a later window.
0 cluster
0 apply limit=a per=key plans.gold=20/s,100 prefix.t-=gold terms=100/d,100
11328 ask key=t-cat limit=a cost=90
12456 apply limit=a per=key terms=,30 window=month
13656 midnight limit=a in=30
