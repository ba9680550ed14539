# A call is reserved, and its key's override ends before it is settled. The sliding window gives back what was not used.
0 cluster
0 apply limit=a per=key prefix.a=400/12s,400 sliding strict terms=100/5s,100
1760 ask key=ann limit=a after=3000 cost=3 used=1
3500 override key=ann limit=a terms=400/12s,400
4422 ask key=ann limit=a
4424 clear key=ann limit=a
