# A leader refuses a change for long, then commits it and crashes before it replies.
0 cluster disk=12 nodes=4 seed=626468
10576 apply limit=b per=key prefix.a=1000/d,1000 prefix.t-c=10/s,100 terms=100/d,100
16266 crash
18528 apply limit=b per=key terms=100/d,100
27846 crash leader=1
