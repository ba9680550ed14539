# A leader is cut off, is asked for far more than the allowance, and crashes.
# Fails with: 815 remain, expected 499 to 730
0 cluster
0 apply limit=a per=key terms=1/d,1000
800 crowd limit=a keys=300
1000 cut leader=0
1001 ask limit=a key=ann cost=3 around times=90 every=1
1100 crash leader=0 for=3000
