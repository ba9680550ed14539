# The shares of a lowered limit refill at the old rate until they shrink, which a busy disk delays.
0 cluster disk=12 rotate=2500 seed=597087
0 apply limit=a terms=10/s,100
520 apply limit=b terms=10/s,100
1460 apply limit=a strict terms=10/s,100
1860 apply limit=b terms=10/s,100
2010 ask key=t-dan limit=b cost=33
2012 ask key=t-dan limit=b
2032 apply limit=b terms=10/s,100
2034 ask key=ann limit=a around node=1 times=30
2054 apply limit=b terms=100/d,100
