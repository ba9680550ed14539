# A plan changes under a busy key that overrides only its slots.
# Fails with: 608.1 remain, expected 0 to 513.3
0 cluster disk=60
0 apply limit=a per=key terms=10/s,50 in_flight=500 plans.gold=100/s,900 keys.ann=gold
500 override limit=a key=ann terms=,,400
1000 ask limit=a key=ann cost=8 times=100 every=4
1150 apply limit=a per=key terms=10/s,50 in_flight=500 plans.gold=1/s,800 keys.ann=gold
