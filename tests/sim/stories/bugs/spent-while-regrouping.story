# A busy key comes under a pattern while disks are slow.
# Fails with: 526.7 remain, expected 0 to 495.4
0 cluster disk=60
0 apply limit=a per=key terms=100/s,900
1000 ask limit=a key=t-cat cost=8 times=100 every=4
1150 apply limit=a per=key terms=100/s,900 prefix.t-=1/s,900
