# A key that has spent gets a blocked plan, which is then unblocked.
# Fails with: 98 remain, expected 17 to 18
0 cluster
0 apply limit=a per=key terms=1/d,100 plans.gold=1/d,99 plans.free=blocked keys.ann=gold
500 ask limit=a key=ann cost=80
1000 apply limit=a per=key terms=1/d,100 plans.gold=1/d,99 plans.free=blocked keys.ann=free
1500 apply limit=a per=key terms=1/d,100 plans.gold=1/d,99 plans.free=1/d,98 keys.ann=free
