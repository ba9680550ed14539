# An in-memory boost outlasts its end until it has refilled what a crash took.
0 cluster
0 apply limit=a per=key terms=1000/d,1000
500 override limit=a key=ann terms=10/s,100 for=3000
1500 crash leader=0
9000 explain limit=a key=ann
10000 ask limit=a key=ann
20000 ask limit=a key=ann cost=990
