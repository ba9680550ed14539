# A limit that was spread has its old credit as soon as it decides as a strict quota.
0 cluster nodes=4 regions=3 seed=608541
0 apply limit=a terms=,30 window=month
10430 lists limit=a
11330 credit key=10.0.0.1 limit=a add=2000
12052 apply limit=a terms=1000/d,1000
12202 ask key=t-cat limit=a node=2 patience=100 used=0
14154 ask key=t-cat limit=a cost=1000
15474 apply limit=a terms=2/s,100
16584 crash node=3
18034 apply limit=a terms=,30 window=month strict
19634 ask key=ann limit=a
