# The hosts are restored from a backup that has a lower limit than their guest knows.
# Fails with: was told empty, but at least 9 were left
0 cluster guests=1
0 apply limit=a terms=10/s,10
500 backup
1000 apply limit=a terms=1000/s,1000
1500 apply limit=a terms=2000/s,2000
2000 ask limit=a node=3 times=100 every=10
3000 restore anew=300 for=1000
15000 ask limit=a node=3 times=20 every=200
