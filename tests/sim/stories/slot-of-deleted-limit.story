# A request that was admitted before its limit was deleted holds no slot of the next limit.
0 cluster rotate=6000 seed=707233 shards=3 version=14
2762 lists limit=a
10158 lists limit=a
10558 upgrade
13190 ask key=t-cat limit=a around every=30 node=4 times=4
13190 apply limit=a notify per=key plans.gold=,1000 terms=,100 window=year
13590 midnight limit=a in=0
14140 override key=t-cat limit=a node=4 terms=,30
14290 lists limit=a
15340 midnight limit=a in=0
15340 override key=t-cat limit=a node=2 terms=gold
15360 ask key=t-cat limit=a
15380 ask key=t-cat limit=a every=30 node=4 times=4
15400 override key=t-cat limit=a for=600 node=1 terms=,400
15550 ask key=t-cat limit=a cost=300 node=4
15552 usage limit=a
15554 ask key=t-cat limit=a cost=33 every=30 times=8
16454 ask key=t-cat limit=a node=2
16456 apply limit=a node=1 per=key plans.gold=,100 terms=,100 window=year
17028 apply limit=a in_flight=2 node=1 per=key plans.gold=,100 terms=,100 window=year
17030 ask key=ann limit=a node=2
17180 ask key=ann limit=a after=3000 around cost=75 every=0 node=1 renew=200 times=4
17580 ask key=ann limit=a after=3000
17580 ask key=ann limit=a
20570 apply limit=b hold=2000 in_flight=5 max_wait=3000 per=key
20570 clear key=5:t-eve limit=b
21470 ask key=t-dan limit=b
22370 override key=t-dan limit=b node=1 terms=,,1
23290 ask key=t-dan limit=b
23310 ask key=t-dan limit=b
23712 ask key=t-dan limit=b
23862 lists limit=b
23862 ask key=t-dan limit=b
24782 ask key=t-cat limit=a
25356 delete limit=b node=1
25356 apply limit=b hold=2000 in_flight=5 per=key
25358 ask key=ann limit=b every=30 times=8
25360 ask key=ann limit=b wait=2500
