# Requests that wait for a spread limit do not keep it from getting an owner.
0 cluster seed=16 shards=2
0 apply limit=b per=key shadow terms=1000/d,1000
0 apply limit=a shadow terms=10/s,100
500 ask key=t-cat limit=a cost=100
500 apply limit=a max_wait=3000 terms=10/s,100
502 ask key=t-cat limit=a cost=33 node=4
902 lists limit=a
1052 ask key=t-cat limit=a around cost=10 every=300 node=1 times=8 with=b
1202 ask key=t-cat limit=a around cost=0 every=2 times=30 wait=2500 with=b
1202 ask key=t-cat limit=a around cost=10 every=0 node=1 times=4
1602 ask key=t-cat limit=a around cost=3 every=2 node=2 times=100 wait=2500
1662 apply limit=a max_wait=3000 node=1 terms=100/d,100
1702 ask key=t-cat limit=a
1852 apply limit=a max_wait=3001 node=2 terms=100/d,100
1854 ask key=t-cat limit=a cost=10 with=b
