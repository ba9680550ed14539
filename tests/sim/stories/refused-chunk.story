# Tokens that were logged for requests that are then refused go back before a crash takes them.
0 cluster
520 apply limit=a terms=,30 window=month
1420 ask key=ann limit=a
1570 ask key=10.0.0.1 limit=a cost=10 every=0 times=8
2442 crash leader=1
