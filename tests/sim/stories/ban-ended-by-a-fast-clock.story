# A ban ends when its leader's clock shows its end, also if that clock is then set back.
0 cluster
0 apply limit=a ban=1 ban.for=3000 per=key terms=100/m,100
2504 ask key=t-dan limit=a cost=33
3054 ask key=t-dan limit=a cost=75
4378 skew by=3000 for=50 leader=0
5078 ask key=t-dan limit=a
