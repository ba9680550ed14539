# A request borrows for two spread limits. It takes none of the tokens before it has all.
0 cluster
0 apply limit=b terms=100/m,100
0 apply limit=a terms=100/m,100
1400 ask limit=b cost=75 node=1 with=a
4000 ask limit=b cost=2 every=50 times=35
7000 ask limit=b cost=5
