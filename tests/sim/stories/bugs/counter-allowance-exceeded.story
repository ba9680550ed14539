# A leader is cut off, is asked for far more than the allowance, and crashes.
# Fails with: 945 remain, expected 0 to 940
0 cluster
0 apply limit=a per=key window=month terms=,1000
500 ask limit=a key=ann times=50
1000 cut leader=0
1001 ask limit=a key=ann cost=10 around times=60 every=1
1100 crash leader=0 for=3000
