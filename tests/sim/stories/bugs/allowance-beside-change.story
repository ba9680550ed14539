# A limit changes while a key spends from its allowance.
# Fails with: 4974 remain, expected 3974 to 3975
0 cluster
0 apply limit=a per=key terms=1/d,5000
800 crowd limit=a keys=300
950 ask limit=a key=ann times=30 every=3
1000 apply limit=a per=key terms=1/d,4000
