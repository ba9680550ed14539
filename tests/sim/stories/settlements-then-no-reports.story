# A server whose requests were all settled, and then are not reported at all, is healthy.
0 cluster
4895 apply limit=c ceilings terms=50/s,200
7920 ask key=5:t-eve limit=a after=3000 times=100 used=3 with=c
22884 ask key=5:t-eve limit=a times=100 with=c
25996 ask key=5:t-eve limit=a every=150 times=100 with=c
