# A node with a stuttering disk restarts while leaders rotate, and must notice its disk again.
0 cluster rotate=2500 seed=732447 shards=3
11542 apply limit=b terms=,30 window=day
14682 slow_disk for=20000 leader=2 stutters
20962 crash leader=4
