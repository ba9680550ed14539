# In shadow mode a banned key is admitted. That must not make explain peek for ever.
0 cluster
7930 apply limit=b ban=2 ban.grow=2 ban.max=20000 per=key priorities.low=500 shadow terms=10/s,100
10220 ask key=ann limit=b cost=75
12422 ask key=ann limit=b low
12574 ask key=ann limit=b low
13164 explain key=ann limit=b node=2
