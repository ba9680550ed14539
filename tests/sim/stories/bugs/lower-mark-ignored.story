# A slot's mark is erased, and the next one is lost in a crash.
# Fails with: with it, 2 of 1 slots are open
0 cluster nodes=1
0 apply limit=a in_flight=1
500 ask limit=a after=10
13000 hang_disk
13001 ask limit=a
13100 crash
18000 ask limit=a
