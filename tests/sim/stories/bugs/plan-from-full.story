# The plan of a key that has spent changes.
# Fails with: 90 remain, expected 9 to 80
0 cluster
0 apply limit=a per=key terms=1/d,10 plans.gold=1/d,100 keys.ann=gold
500 ask limit=a key=ann cost=80
1000 apply limit=a per=key terms=1/d,10 plans.gold=1/d,90 keys.ann=gold
