# A slow key fills up beside what was logged ahead, and is then emptied. This version has no allowance.
# Fails with: at most 0.1 were left
0 cluster nodes=1 version=5
0 apply limit=a per=key terms=9/s,190
500 ask limit=a key=ann times=12 every=5
2000 ask limit=a key=ann cost=190
2010 ask limit=a key=ann times=8
