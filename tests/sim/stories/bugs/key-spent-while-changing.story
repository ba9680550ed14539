# A busy in-memory key gets a slow rate of its own while disks are slow.
# Fails with: 542.3 remain, expected 0 to 496.9
0 cluster disk=60
0 apply limit=a per=key terms=100/s,900
1000 ask limit=a key=ann cost=8 times=100 every=4
1150 override limit=a key=ann terms=1/s,900
