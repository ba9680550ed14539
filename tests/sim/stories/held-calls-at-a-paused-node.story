# A client sends its held calls elsewhere while their node is paused. That node must not go on counting them.
0 cluster
0 apply limit=b terms=,1000 window=day
0 apply limit=a max_wait=3000 terms=,400 window=day
13432 midnight limit=b
13432 ask key=10.0.0.1 limit=b cost=100 held times=12 wait=2500 with=a
13743 pause
