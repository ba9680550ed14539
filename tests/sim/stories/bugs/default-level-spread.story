# Just after a crash, a daily limit with an in-memory plan gets a pattern.
# Fails with: 10.7 remain, expected 93.5 to 100
0 cluster
0 apply limit=a per=key plans.gold=10/s,100 terms=100/d,100
1000 crash leader=0
3000 apply limit=a per=key plans.gold=10/s,100 prefix.t-=gold terms=100/d,100
