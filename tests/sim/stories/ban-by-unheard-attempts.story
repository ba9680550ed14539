# A client sends an id again before it has an answer. Each attempt that is refused counts.
0 cluster
0 apply limit=a ban=4 ban.grow=3 ban.max=20000 per=key strict terms=,400 window=hour
8044 ask key=ann limit=a cost=3 times=100
8046 ask key=ann limit=a cost=133
8048 ask key=ann limit=a cost=300 id=twice patience=0
