# A key reaches a threshold just before its quota is raised. The notice names the quota that it reached.
0 cluster seed=658721 shards=3
0 apply limit=a per=key plans.free=10/s,30 terms=5/s,400
500 override key=t-cat limit=a terms=free
900 ask key=t-cat limit=a around cost=40 every=2 node=1 times=30
940 override key=t-cat limit=a terms=5/s,400
960 override key=t-cat limit=a terms=30/d,30
980 apply limit=a per=key plans.free=,400 terms=,400 window=month
1130 ask key=t-cat limit=a
1530 apply limit=a notify per=key plans.free=,400 terms=,400 window=day
1680 ask key=t-cat limit=a times=100
6574 crash for=700
7474 ask key=t-cat limit=a node=4 times=30
7574 override key=t-cat limit=a terms=,400
7724 ask key=t-cat limit=a node=4
10360 reset key=t-cat limit=a node=1
11260 clear key=t-cat limit=a
11280 ask key=t-cat limit=a around times=8
12082 ask key=t-cat limit=a cost=133 times=2
12232 ask key=t-cat limit=a every=0 times=4
12632 ask key=t-cat limit=a
13532 ask key=t-cat limit=a cost=40 node=1
13822 apply limit=a keys.t-cat=,5000 node=1 per=key plans.gold=,1000 terms=,400 window=day
14222 clear key=t-cat limit=a
14224 ask key=t-cat limit=a around every=150 node=2 times=30
14374 ask key=t-cat limit=a cost=133
14394 crash for=1500 leader=0
19396 ask key=t-cat limit=a every=15 times=100
19546 override key=t-cat limit=a node=1 terms=gold
19588 midnight limit=a in=30
19590 apply limit=a node=4 notify per=key plans.gold=,1000 terms=,400 window=day
19590 ask key=t-cat limit=a around cost=40 every=15 node=2 times=30
19630 override key=t-cat limit=a terms=gold
19650 ask key=t-cat limit=a cost=400 times=2
20550 ask key=t-cat limit=a
20700 ask key=t-cat limit=a around cost=40 every=2 node=1 times=30
20740 reset key=t-cat limit=a node=2
20760 override key=t-cat limit=a terms=,5000
20762 ask key=t-cat limit=a cost=133 node=2
