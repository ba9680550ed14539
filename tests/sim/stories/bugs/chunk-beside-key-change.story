# A busy key changes its plan while quotas are buckets.
# Fails with: its use is 331, expected 300
0 cluster disk=60 version=9
0 apply limit=a per=key window=month terms=,5000 plans.gold=,4000
1500 ask limit=a key=ann cost=3 times=100 every=5 around
1650 override limit=a key=ann terms=gold
