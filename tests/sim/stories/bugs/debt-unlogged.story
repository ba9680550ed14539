# An empty key is charged less than the allowance, and its leader crashes.
# Fails with: at most -2 were left
0 cluster
0 apply limit=a per=key terms=2/s,1000 charge
500 ask limit=a key=ann cost=1000
800 crowd limit=a keys=300
1000 ask limit=a key=ann cost=9 charge
1005 crash leader=0
4000 ask limit=a key=ann
