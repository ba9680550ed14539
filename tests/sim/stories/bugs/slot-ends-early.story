# A slot is asked for late in the hold of another.
# Fails with: with it, 2 of 1 slots are open
0 cluster
0 apply limit=a in_flight=1 hold=4000
1000 ask limit=a
4000 ask limit=a
