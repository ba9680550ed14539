# A leader crashes when a renewed slot is older than its hold.
# Fails with: with it, 2 of 1 slots are open
0 cluster
0 apply limit=a in_flight=1 hold=6000
1000 ask limit=a node=1 after=15000 renew=500 settle_at=1
8000 crash leader=0 for=100
12500 ask limit=a times=3 every=400
