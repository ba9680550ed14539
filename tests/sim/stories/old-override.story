# An upgrade turns an override into a layer: the key then has its plan's rate.
0 cluster version=9
0 apply limit=a per=key in_flight=5 terms=10/s,30 plans.gold=10/s,100 keys.ann=gold
1000 override limit=a key=ann terms=,,8
1500 override limit=a key=ann terms=blocked layer=block
2000 ask limit=a key=ann cost=20
2500 upgrade
30000 ask limit=a key=ann cost=90
