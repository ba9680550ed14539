# A customer's plan changes to a smaller one, and a large request follows before the leader's next look at the clock.
# Fails with: was told admitted, but at most 300 were left
0 cluster
0 apply limit=a per=key terms=,100 window=month plans.gold=,1000 plans.free=,300
500 override limit=a key=ann terms=gold layer=plan
1000 override limit=a key=ann terms=free layer=next for=1510
2520 ask key=ann limit=a cost=500
