# A limit that gets a window after a crash does not inherit the emptiness of a removed in-memory plan.
0 cluster
9716 apply limit=a per=key plans.free=10/s,100 terms=1000/d,1000
10166 crash leader=1
10566 apply limit=a per=key terms=,100 window=year
