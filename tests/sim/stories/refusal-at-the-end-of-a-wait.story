# A refusal arrives just too late for its request's wait, and does not count towards a ban.
0 cluster seed=622216
0 apply limit=a ban=4 ban.grow=2 ban.max=20000 max_wait=500 per=key terms=11/s,100
3252 ask key=t-dan limit=a cost=33
5668 ask key=t-dan limit=a times=100
11590 ask key=t-dan limit=a around every=15 times=100 wait=300
11590 ask key=t-dan limit=a cost=10 times=2
