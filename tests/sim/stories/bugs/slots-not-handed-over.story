# Leadership rotates while the only slot is taken.
# Fails with: with it, 2 of 1 slots are open
0 cluster rotate=2500
0 apply limit=a in_flight=1
500 ask limit=a times=6 every=1000
