# Usage states no quota for a key whose pattern it cannot tell.
0 cluster
502 apply limit=b per=key terms=20/s,100
5776 ask key=ann limit=b cost=10 times=8
9596 apply limit=b per=key terms=,5000 window=month
17498 apply limit=b per=key prefix.a=,100 terms=,5000 window=month
