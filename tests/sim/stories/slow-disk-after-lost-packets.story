# Lost packets have left both peers slow, so the node with the slow disk keeps its shard.
0 cluster rotate=6000 seed=1798830598287
2798 crash for=50
13198 weather double=20 for=5000 lose=100
15244 slow_disk for=14000 stutters
