# The leader holds the only slot, crashes and restarts.
# Fails with: with it, 2 of 1 slots are open
0 cluster
0 apply limit=a in_flight=1
500 ask limit=a
1000 crash leader=0
6000 ask limit=a
