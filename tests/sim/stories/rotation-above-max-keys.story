# A planned change of leader costs no tokens, although max_keys was lowered below the number of keys.
0 cluster rotate=2500 seed=1381 shards=2
11428 ask key=t-cat limit=a times=100
11582 apply limit=a per=key terms=,5000 window=day
17340 ask key=ann limit=a cost=33
17344 ask key=5:t-eve limit=a cost=75
26444 apply limit=a max_keys=2 per=key terms=50/s,200
27346 usage limit=a
