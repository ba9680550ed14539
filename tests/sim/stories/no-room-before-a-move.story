# A refusal for lack of room tells what is left, also if the key has yet to move to its plan.
0 cluster memory_max=30000
8568 apply limit=b per=key terms=5/s,100
8570 ask key=t-cat limit=b times=100
23354 apply limit=a in_flight=1 per=key
23794 crowd limit=a keys=60
24136 apply limit=b in_flight=5 per=key plans.gold=,,3 prefix.t-c=gold terms=5/s,100
