# A lowered sliding window is in debt, and tells when a token is left.
0 cluster
7844 apply limit=a per=key sliding strict terms=1000/5s,1000
12488 ask key=ann limit=a
12908 ask key=ann limit=a cost=100
16182 apply limit=a excess keys.ann=100/5s,100 per=key sliding strict terms=1000/5s,1000
16752 ask key=ann limit=a
