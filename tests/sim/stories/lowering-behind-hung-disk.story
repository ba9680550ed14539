# A node spends from its larger share for as long as a fault delays the lowering.
0 cluster seed=545377 shards=3
21920 apply limit=a terms=5/s,400
22840 apply limit=a terms=2/s,100
22840 hang_disk for=1500
24160 ask key=bob limit=a cost=75
25610 ask key=bob limit=a cost=10 times=8
