# A request reaches a restored shard long before the whole restore ends.
0 cluster nodes=5
0 apply limit=b per=key terms=5/s,400
8448 backup
18386 restore
19378 leave
21388 restore
25370 ask key=t-cat limit=b cost=40
