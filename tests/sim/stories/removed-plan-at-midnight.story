# Nor does what it spent under a plan of a deleted limit.
0 cluster
3564 apply limit=a per=key plans.gold=,5000 range.10.0.0.0/8=gold terms=,5000 window=day
4464 ask key=10.0.0.1 limit=a
7486 apply limit=a terms=1000/d,1000
13880 apply limit=a per=key terms=,1000 window=month
16826 midnight limit=a in=0
