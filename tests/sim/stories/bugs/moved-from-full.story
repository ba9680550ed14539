# A key that has spent comes under a pattern.
# Fails with: 90 remain, expected 9 to 10
0 cluster
0 apply limit=a per=key terms=1/d,100
500 ask limit=a key=t-cat cost=80
1000 apply limit=a per=key terms=1/d,100 prefix.t-=1/d,90
