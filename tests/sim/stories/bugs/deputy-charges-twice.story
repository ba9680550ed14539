# Every request reaches its region's deputy twice.
# Fails with: its use is 50, expected 30
0 cluster regions=3 nodes=6
0 apply limit=a per=key regional terms=,1000 window=month
2000 ask limit=a key=ann around times=30 every=20
