# A key is leased to every node while messages come twice, and is then flooded.
# Fails with: with it, 101 are spent of a burst of 100
0 cluster
0 apply limit=a per=key terms=100/s,100
900 weather for=3000 double=1000
1000 ask limit=a key=ann around times=180 every=11
3000 ask limit=a key=ann around times=150 every=0
3010 ask limit=a key=ann around times=200 every=4
