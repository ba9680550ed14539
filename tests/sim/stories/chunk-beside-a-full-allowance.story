# A crash takes a second of refill, which a chunk had advanced, beside the whole allowance.
0 cluster
0 apply limit=a per=key terms=5/s,100
1800 crowd limit=a keys=60
2694 ask key=t-cat limit=a cost=10 times=2
5984 pause leader=0
6886 ask key=t-cat limit=a
