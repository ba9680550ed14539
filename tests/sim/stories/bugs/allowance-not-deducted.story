# A leader crashes with spends that only the allowance covers.
# Fails with: 4992 remain, expected 4729 to 4988
0 cluster
0 apply limit=a per=key terms=1/d,5000
800 crowd limit=a keys=300
1000 cut leader=0
1001 ask limit=a key=ann around times=12 every=1
1100 crash leader=0 for=3000
