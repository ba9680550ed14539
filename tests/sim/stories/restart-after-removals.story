# Two of four nodes are lost and removed. The other two restart, and need no third clock.
0 cluster nodes=4 shards=3
1824 recover
22324 stop_all
