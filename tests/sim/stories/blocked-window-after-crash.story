# A limit that becomes a blocked quota after a crash waits until its buckets have refilled.
0 cluster
1490 apply limit=a keys.t-cat=free per=key plans.free=blocked terms=11/s,100
1590 crash leader=0
2790 apply limit=a per=key terms=blocked window=year
3390 apply limit=a per=key terms=,400 window=year
