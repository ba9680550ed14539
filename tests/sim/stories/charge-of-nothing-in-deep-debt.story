# A charge of 0 takes nothing, so it has no overdraft, also where the debt cannot grow.
0 cluster
0 apply limit=a charge per=key terms=11/s,100
500 ask key=bob limit=a charge cost=800 node=0
500 ask key=bob limit=a charge cost=0 node=0
600 ask key=bob limit=a charge cost=800 node=1
600 ask key=bob limit=a charge cost=0 node=1
700 ask key=bob limit=a charge cost=800 node=2
700 ask key=bob limit=a charge cost=0 node=2
