# A late copy of a request that has ended takes nothing, and its refusal counts towards no ban.
0 cluster
0 apply limit=b terms=,100 window=hour
0 apply limit=a ban=4 per=key plans.free=100/5s,100 prefix.t-=free terms=30/2s,30
5206 weather for=5000
5206 weather delay=400 late=150
8426 ask key=t-dan limit=a cost=0 times=30 with=b
15934 ask key=t-dan limit=b cost=75 times=8 with=a
