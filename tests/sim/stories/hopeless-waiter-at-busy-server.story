# The owner counts a hopeless request towards a ban, while a ceiling ends its wait.
0 cluster regions=3
0 apply limit=c ban=4 ceilings=1 per=key terms=30/d,30 max_wait=3000
1017 ask key=ann limit=c every=400 node=2 times=13
2517 server memory node=2
2874 ask key=bob limit=b cost=22 node=2 with=c
3451 ask key=ann limit=c cost=25 node=2 times=8 wait=2500
