# A holder reports its slot after the new leader has logged when it ends, renews it, and is silent for the next leader.
# Fails with: with it, 2 of 1 slots are open
0 cluster
0 apply limit=a in_flight=1 hold=8000
2000 ask limit=a node=1 after=20000 renew=200 settle_at=1
4000 pause node=1 for=3000
4000 crash leader=0 for=100
7400 crash leader=0 for=100
7400 pause node=1 for=9000
13500 ask limit=a every=400 times=4
