# After a recovery that withheld all, a key has no record to take to its new group.
0 cluster
1240 apply limit=a per=key terms=30/d,30
3614 ask key=t-cat limit=a cost=10
4666 recover withhold=100
27436 apply limit=a per=key prefix.t-=100/m,100 terms=20/s,100
