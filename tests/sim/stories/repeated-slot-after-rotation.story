# A repeated slot request tells what is left, also at the next leader.
0 cluster rotate=2500 seed=2342
0 apply limit=b terms=,1000 window=day
6628 ask key=10.0.0.1 limit=b
8448 apply limit=b in_flight=5 per=key terms=,1000 window=day
9368 weather double=20 for=100
9388 ask key=bob limit=b after=0
9388 ask key=bob limit=b
11608 weather lose=20
12008 ask key=5:t-eve limit=b after=600 cost=100 node=4 times=8
13128 ask key=5:t-eve limit=b
13528 ask key=5:t-eve limit=b
13930 weather lose=100
14330 ask key=5:t-eve limit=b
