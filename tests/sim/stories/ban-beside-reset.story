# A ban begins just after a reset, and before the operator hears of the reset.
0 cluster shards=2
18854 apply limit=b ban=1 ban.grow=3 ban.max=20000 per=key terms=10/s,100
19254 reset key=t-cat limit=b
19256 ask key=t-cat limit=b cost=33 every=0 times=4
19656 ask key=t-cat limit=b
