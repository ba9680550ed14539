# A ban may begin with a refusal whose answer overtakes an earlier one.
0 cluster nodes=5 rotate=2500 seed=566908
0 apply limit=b ban=4 ban.for=800 per=key terms=,30 window=day
0 apply limit=a terms=,5000 window=month
500 ask key=ann limit=b cost=10 every=300 node=3 times=2 with=a
500 ask key=ann limit=b cost=10 every=30 node=2 times=2 with=a
500 ask key=ann limit=b cost=10 node=3 with=a
1400 ask key=ann limit=b
1400 ask key=ann limit=b cost=90
3202 ask key=ann limit=b
