# A jump of the clock ends a ban before the answer that begins it arrives.
0 cluster rotate=6000 seed=703997 shards=2
0 apply limit=b ban=4 per=key terms=,100 window=month
0 apply limit=a terms=,400 window=week
500 calendar key=5:t-eve limit=b
500 crash leader=2
1702 ask key=5:t-eve limit=b
2002 calendar key=5:t-eve limit=b
3802 ask key=5:t-eve limit=b after=600 cost=10 used=10
4202 usage limit=b
4352 ask key=5:t-eve limit=b after=600 around cost=10 every=150 times=30 used=0 with=a
5402 ask key=5:t-eve limit=b cost=3 every=2 times=30
5442 midnight key=5:t-eve limit=b
