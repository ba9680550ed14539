# A guest is cut off for longer than its slot lasts, and is back when the leader has crashed.
# Fails with: with it, 2 of 1 slots are open
0 cluster guests=1
0 apply limit=a in_flight=1 hold=8000
1000 ask limit=a node=3 after=20000 renew=500 settle_at=1
1200 cut guest=0 for=9000
10000 crash leader=0 for=100
14500 ask limit=a times=3 every=400
