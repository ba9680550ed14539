# A refusal's `remaining` does not deduct a turn that has taken its cost already.
0 cluster disk=12 seed=133
0 apply limit=a max_wait=500 strict terms=5/s,400
3734 ask key=10.0.0.1 limit=b cost=10 with=a
5526 ask key=10.0.0.1 limit=b after=0 cost=100 times=8 used=201 with=a
5546 ask key=10.0.0.1 limit=b with=a
14970 apply limit=b terms=90/s,90
16832 ask key=10.0.0.1 limit=b cost=33 times=2 with=a
17732 apply limit=b terms=,30 window=week
17752 ask key=10.0.0.1 limit=b cost=3 every=150 times=30 wait=2500 with=a
17792 credit key=10.0.0.1 limit=b add=300
19092 ask key=10.0.0.1 limit=b cost=10 every=300 times=8 with=a
