# Lawful use of a larger quota is no debt in the window after a downgrade.
0 cluster
0 apply limit=a per=key charge window=month terms=,100 plans.gold=,1000 keys.ann=gold
500 ask limit=a key=ann cost=900
1000 apply limit=a per=key charge window=month terms=,100 plans.gold=,1000
1500 midnight limit=a
2500 ask limit=a key=ann
