# A deputy that owns the key answers although its authority ends in a moment.
0 cluster nodes=4 regions=3 seed=600023 shards=3
23126 apply limit=b per=key regional terms=5/s,100
28256 ask key=bob limit=b
