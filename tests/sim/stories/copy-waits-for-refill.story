# After a crash, a shard copies a change only when its in-memory buckets have refilled.
0 cluster seed=533253 shards=3
3974 apply limit=b charge per=key plans.free=10/s,100 prefix.t-c=free terms=1000/d,1000
12610 crash leader=4
16384 apply limit=b node=1 per=key terms=,1000 window=week
19314 crash leader=4
