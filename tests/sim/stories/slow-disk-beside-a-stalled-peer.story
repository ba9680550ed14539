# A peer that was paused twice is slow too, so the node with the slow disk keeps its shard.
0 cluster
2394 pause
7352 pause for=1500
9695 slow_disk for=20000 leader=0
