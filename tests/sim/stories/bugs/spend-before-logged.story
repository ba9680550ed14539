# A node is asked for most of a slow key while its disk hangs, and crashes.
# Fails with: 100 remain, expected 34 to 40
0 cluster nodes=1
0 apply limit=a per=key terms=1/d,100
1000 hang_disk
1001 ask limit=a key=ann cost=60
1100 crash
