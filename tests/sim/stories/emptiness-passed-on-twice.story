# What a crash takes from in-memory buckets does not reach a quota by way of two slow tables.
0 cluster
12736 apply limit=a per=key terms=50/s,200
13636 crash leader=2
13936 apply limit=a per=key terms=100/m,100
17908 apply limit=a per=key terms=100/d,100
29374 apply limit=a per=key prefix.t-c=,5000 terms=,30 window=year
