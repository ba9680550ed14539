# A quota does not inherit the part that a crash took from a short rate.
0 cluster seed=552843 shards=2
4200 apply limit=a per=key plans.free=50/s,200 terms=30/d,30
4602 crash
5994 apply limit=a per=key plans.free=100/m,100 terms=30/d,30
11688 apply limit=a per=key terms=,1000 window=year
