# A customer asks two quotas until the second one refuses.
# Fails with: 840 remain, expected 959 to 960
0 cluster one_owner
0 apply limit=a per=key window=month terms=,1000
0 apply limit=b per=key window=month terms=,50
1000 ask limit=a key=ann cost=40 with=b times=4 every=300 around
3000 ask limit=a key=ann peek
