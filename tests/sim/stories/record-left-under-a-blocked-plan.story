# A busy key's record stays in the table of its first plan while its next one is blocked.
0 cluster
0 apply limit=a per=key terms=5/s,100 plans.gold=blocked plans.trial=2/s,40 keys.ann=trial
500 ask limit=a key=ann times=160 every=100
5000 apply limit=a per=key terms=5/s,100 plans.gold=blocked plans.trial=2/s,40 keys.ann=gold
10000 apply limit=a per=key terms=5/s,100 plans.gold=8/s,160 plans.trial=2/s,40 keys.ann=gold
