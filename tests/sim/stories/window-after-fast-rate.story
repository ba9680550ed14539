# A quota forgets what a recovery withheld from a bucket that fills within seconds.
0 cluster
0 apply limit=a per=key terms=1000/d,1000
8616 ask key=t-cat limit=a cost=40
11996 recover withhold=100
14740 apply limit=a per=key strict terms=50/s,200
14746 apply limit=a per=key terms=,1000 window=week
