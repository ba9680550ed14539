# A customer asks two quotas until the second one refuses. The allowance covers the first.
# Fails with: 99880 remain, expected 99959 to 99960
0 cluster one_owner
0 apply limit=a per=key window=month terms=,100000
0 apply limit=b per=key window=month terms=,50
1000 ask limit=a key=ann cost=40 with=b times=18 every=100 around
1000 ask limit=a key=bob times=30 every=60 around
4000 ask limit=a key=ann peek
