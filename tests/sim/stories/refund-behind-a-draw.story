# A refund returns overage that a request has drawn whose answer is still under way.
0 cluster disk=12 nodes=4 one_owner seed=731654 shards=3
0 apply limit=a overage=10 per=key plans.free=,100 terms=,1000 window=day
1400 credit key=t-dan limit=a node=3
2302 ask key=t-dan limit=a after=600 around cost=100 every=150 times=30 used=50
4102 ask key=t-dan limit=a times=100
4102 override key=t-dan limit=a terms=free
