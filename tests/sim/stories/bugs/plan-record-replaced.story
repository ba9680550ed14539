# A key that has spent gets a blocked plan, and then its first one again.
# Fails with: 99 remain, expected 18 to 19
0 cluster
0 apply limit=a per=key terms=1/d,100 plans.gold=1/d,99 plans.free=blocked keys.ann=gold
500 ask limit=a key=ann cost=80
1000 apply limit=a per=key terms=1/d,100 plans.gold=1/d,99 plans.free=blocked keys.ann=free
1500 apply limit=a per=key terms=1/d,100 plans.gold=1/d,99 plans.free=blocked keys.ann=gold
