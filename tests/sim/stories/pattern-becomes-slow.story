# A pattern's rate changes from in-memory to slow, while the limit's own kind stays. Its key keeps what it has spent.
0 cluster
2220 apply limit=a keep_in_memory per=key prefix.t-=1/2s,4 terms=1000/d,1000
2620 ask key=t-cat limit=a
3740 apply limit=a per=key prefix.t-=1/2s,4 terms=1000/d,1000
