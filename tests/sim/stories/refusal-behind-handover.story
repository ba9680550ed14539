# A strict refusal that is answered behind a Handover does not count towards a ban.
0 cluster disk=12 rotate=2500 seed=520543
0 apply limit=a terms=10/s,100
1954 apply limit=a ban=2 per=key strict terms=11/s,100
7240 ask key=ann limit=a cost=100
7390 ask key=ann limit=a cost=75 times=2
