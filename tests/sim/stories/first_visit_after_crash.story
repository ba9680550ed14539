# Rates below 1 a second are slow, and their allowance leaves an unused key its first token.
0 cluster
0 apply limit=a per=key terms=1/10s,1 prefix.t-=1/5s,1
500 ask limit=a key=ann times=3 every=200
500 ask limit=a key=t-cat times=3 every=200
3000 crash leader=0 for=50
7000 ask limit=a key=bob
7000 ask limit=a key=t-dan
