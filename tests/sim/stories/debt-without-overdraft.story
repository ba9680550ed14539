# A crash may forgive the debt of an in-memory limit that has lost its overdraft.
0 cluster rotate=2500 seed=555834 shards=2
0 apply limit=a charge per=key terms=100/d,100
500 apply limit=a node=1 per=key terms=1000/d,1000
502 ask key=ann limit=a charge cost=3000
502 apply limit=a charge node=2 per=key terms=10/s,100
902 ask key=ann limit=a node=1
922 apply limit=a node=4 per=key terms=10/s,100
942 ask key=t-dan limit=a around every=300 times=8
3850 crash
7072 apply limit=a per=key terms=1000/d,1000
