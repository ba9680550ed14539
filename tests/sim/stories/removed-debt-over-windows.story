# The debt of a key whose pattern was removed is paid by each window that passes.
0 cluster
0 apply limit=a per=key charge window=day terms=,100 prefix.a=,400
0 apply limit=b window=month terms=,100
500 ask limit=a key=ann cost=800 charge
1000 apply limit=a per=key charge window=day terms=,400
1500 midnight limit=b in=0
2500 ask limit=a key=ann cost=10
