# A slot is settled twice while another one is open.
# Fails with: with it, 3 of 2 slots are open
0 cluster
0 apply limit=a in_flight=2 hold=4000
500 ask limit=a after=200 settles_twice
600 ask limit=a
1500 ask limit=a times=2 every=100
