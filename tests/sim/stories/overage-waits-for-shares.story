# A spread limit becomes a quota with overage for each key. Its requests wait until the shares are back.
0 cluster nodes=5 seed=688897
7476 apply limit=a terms=5/s,400
26426 ask key=t-cat limit=a cost=40 times=2
26978 apply limit=a terms=1000/d,1000
27128 apply limit=a terms=20/s,100
27148 ask key=t-cat limit=a around every=15 node=4 times=30
27188 apply limit=a overage=10 per=key terms=,100 window=day
