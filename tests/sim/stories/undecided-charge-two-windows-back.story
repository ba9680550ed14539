# The debt of an undecided charge uses up the quota of the window after it, which then ends too.
0 cluster
15980 apply limit=a charge keys.ann=gold overage=200 per=key plans.gold=,30 terms=,5000 window=month
17240 ask key=ann limit=a charge cost=1666 timeout=0
17280 pause
18582 ask key=ann limit=a every=150 times=100
19980 midnight limit=a
20940 midnight limit=a
