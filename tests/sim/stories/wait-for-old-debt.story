# A strict key that is deeper in debt than its limit now allows is told a wait that suffices.
0 cluster
11210 ask key=5:t-eve limit=a cost=90 every=300 times=4
11630 apply limit=a charge match_part=1 per=key prefix.t-=11/s,100 strict terms=10/s,90
15044 ask key=5:t-eve limit=a charge cost=67
15234 apply limit=a match_part=1 per=key prefix.t-=11/s,100 strict terms=10/s,90
15534 ask key=5:t-eve limit=a obey
