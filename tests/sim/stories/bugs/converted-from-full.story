# A quota's key has spent before the upgrade that brings counters.
# Fails with: 1000 remain, expected 494 to 600
0 cluster version=9
0 apply limit=a per=key window=month terms=,1000
500 ask limit=a key=ann cost=400
1000 upgrade
