# A node is asked for the only slot while its disk hangs, and crashes.
# Fails with: with it, 2 of 1 slots are open
0 cluster nodes=1
0 apply limit=a in_flight=1
1000 hang_disk
1001 ask limit=a
1100 crash
6000 ask limit=a
