# A spread limit becomes a quota again, and waits for the lease of a transfer (protocol 6.18).
0 cluster seed=730902
22844 apply limit=a terms=,400 window=year
25046 ask key=10.0.0.1 limit=a
25048 apply limit=a terms=1000/d,1000
25068 transfer limit=a
25488 apply limit=a per=key terms=,30 window=year
25698 ask key=10.0.0.1 limit=a times=30
