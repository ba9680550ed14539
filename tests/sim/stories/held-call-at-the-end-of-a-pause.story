# A held call was judged by an old refusal while the request before it was tried again.
0 cluster disk=12 shards=2
15804 ask key=5:t-eve limit=a cost=3 every=15 node=4 times=100
17004 ask key=5:t-eve limit=a times=100
17064 apply limit=a per=key terms=,30 window=month
17364 ask key=5:t-eve limit=a
18286 credit key=5:t-eve limit=a add=300
18308 apply limit=a max_pause=2000 max_wait=500 per=key terms=,30 time_zone=Etc/GMT+5 window=month
18406 ask key=5:t-eve limit=a pause=5000
18708 credit key=5:t-eve limit=a
19628 ask key=5:t-eve limit=a every=100 held times=12 wait=2500
