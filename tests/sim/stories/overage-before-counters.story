# A limit that was spread refuses nobody who has overage left.
0 cluster
0 apply limit=a terms=2/s,100
2600 ask key=ann limit=a
2620 ask key=ann limit=a
2770 apply limit=a overage=200 per=key terms=,30 window=year
2770 ask key=ann limit=a node=1
