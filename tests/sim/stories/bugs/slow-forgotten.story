# A slow key is asked for before and after its leader crashes.
# Fails with: at least 100 were left
0 cluster
0 apply limit=a per=key terms=1/d,100
500 ask limit=a key=ann cost=10
1000 crash leader=0
