# A plan changes below an override of the slots. The key follows it, and keeps what it has spent.
0 cluster
0 apply limit=a per=key in_flight=5 terms=10/s,30 plans.gold=10/s,100
500 override limit=a key=ann terms=gold
1000 override limit=a key=ann terms=,,8
2000 ask limit=a key=ann cost=90
2200 apply limit=a per=key in_flight=5 terms=10/s,30 plans.gold=100/d,100
3000 ask limit=a key=ann
