# A node forgets that a cost was refused for good, also while cheaper requests go on.
0 cluster seed=543470
2716 ask key=10.0.0.1 limit=a around cost=40 every=150 node=4 times=30
2756 apply limit=a per=key terms=5/s,400
3858 ask key=10.0.0.1 limit=a around every=15 times=100
3898 override key=10.0.0.1 limit=a terms=blocked
4758 clear key=10.0.0.1 limit=a
