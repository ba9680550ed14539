# Each node holds a slot, and the leader stops while it is cut off.
# Fails with: with it, 4 of 3 slots are open
0 cluster
0 apply limit=a in_flight=3
500 ask limit=a around times=3
1000 cut leader=0 for=4000
1001 stop leader=0 for=4000
11000 ask limit=a
