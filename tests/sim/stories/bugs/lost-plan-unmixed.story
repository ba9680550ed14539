# A limit is deleted, and declared again without the plan under which a key has spent.
# Fails with: 100 remain, expected 19 to 20
0 cluster
0 apply limit=a per=key terms=1/d,100 plans.gold=1/d,99 keys.ann=gold
500 ask limit=a key=ann cost=80
1000 delete limit=a
1500 apply limit=a per=key terms=1/d,100
