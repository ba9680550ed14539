# A key that a crash left without a record comes under a pattern.
# Fails with: at most 21 were left
0 cluster
0 apply limit=a per=key terms=10/s,100
900 ask limit=a key=t-cat cost=100
1000 crash leader=0
3000 apply limit=a per=key prefix.t-=10/s,90 terms=10/s,100
3500 ask limit=a key=t-cat cost=70
