# All slots are taken, one at each node, and the leader crashes and restarts.
# Fails with: with it, 4 of 3 slots are open
0 cluster
0 apply limit=a in_flight=3
500 ask limit=a around times=3
1000 crash leader=0
6000 ask limit=a
