# A listing is under way while the clock jumps over several windows of a key with debt.
0 cluster nodes=4 shards=3
0 apply limit=b charge per=key terms=,5000 window=day
0 apply limit=a terms=,100 window=week
2754 ask key=5:t-eve limit=b cost=1666 every=0 times=4
2754 ask key=5:t-eve limit=b charge cost=3750 times=2
2924 crash for=5000
3824 credit key=5:t-eve limit=b add=300
4224 credit key=5:t-eve limit=b add=150 id=150w this_window
4374 crash for=5000 leader=3
6216 usage limit=b
7686 midnight limit=a
