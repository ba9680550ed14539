# One limit becomes strict while two copies of a joint request are unanswered.
0 cluster one_owner regions=3 seed=733253 spare
0 apply limit=j per=key terms=5/s,60
15298 apply limit=b per=key terms=,1000 window=year
16938 ask key=ann limit=b and=j every=150 node=2 times=100
21786 ask key=ann limit=b and=j cost=100 node=2
22188 apply limit=b strict terms=,400 window=week
