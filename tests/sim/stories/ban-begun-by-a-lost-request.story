# The refusal of a request whose client has given up may begin a ban.
0 cluster
0 apply limit=a ban=2 ban.within=1500 per=key terms=,1000 window=day
690 ask key=t-dan limit=a cost=750
720 ask key=t-dan limit=a cost=333
1590 ask key=t-dan limit=a cost=750 timeout=1
3392 ask key=t-dan limit=a
