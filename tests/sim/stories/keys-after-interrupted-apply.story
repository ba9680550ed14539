# An interrupted change may lack its keys, until it is applied again.
0 cluster shards=3
5688 ask key=bob limit=b times=30
5690 apply limit=b node=2 per=key terms=blocked window=month
6992 usage limit=b node=2
8174 apply limit=a per=key terms=,1000 window=year
8324 usage limit=a
8724 ask key=bob limit=a
9624 apply limit=a keys.t-cat=,5000 per=key terms=,400 window=year
9626 crash
17000 ask key=t-cat limit=a
18000 apply limit=a keys.t-cat=,5000 per=key terms=,400 window=year
