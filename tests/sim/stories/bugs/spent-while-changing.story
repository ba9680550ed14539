# A busy limit changes while disks are slow.
# Fails with: 418.2 remain, expected 0 to 382.7
0 cluster disk=60
0 apply limit=a per=key terms=100/s,900
1000 ask limit=a key=ann cost=8 times=100 every=4
1150 apply limit=a per=key terms=1/s,800
