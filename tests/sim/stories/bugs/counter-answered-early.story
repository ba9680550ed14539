# A leader is cut off, is asked for most of a quota, and crashes.
# Fails with: 399 remain, expected 0 to 99
0 cluster
0 apply limit=a per=key window=month terms=,1000
500 ask limit=a key=ann
1000 cut leader=0
1001 ask limit=a key=ann cost=300 around times=3 every=1
1100 crash leader=0 for=3000
