# A pattern is removed while quotas are buckets, and its key asks late in the window.
# Fails with: 19.03 remain, expected 19
0 cluster version=9
0 apply limit=a per=key window=day terms=,100 prefix.t-=,90
500 ask limit=a key=t-cat cost=80
1000 apply limit=a per=key window=day terms=,100
30000 ask limit=a key=t-cat
