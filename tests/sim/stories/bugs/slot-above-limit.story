# Two requests want one slot.
# Fails with: with it, 2 of 1 slots are open
0 cluster
0 apply limit=a in_flight=1
1000 ask limit=a times=2 every=200
