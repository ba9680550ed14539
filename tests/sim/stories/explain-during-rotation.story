# Explain waits for a leader that is handing over.
0 cluster rotate=2500 seed=107 shards=3
0 apply limit=b per=key terms=20/s,100
0 apply limit=a per=key terms=,30 window=week
650 usage limit=b
670 ask key=10.0.0.1 limit=b times=4
1970 usage limit=b
2770 ask key=10.0.0.1 limit=b node=2
2790 ask key=5:t-eve limit=a
2830 explain key=5:t-eve limit=a
