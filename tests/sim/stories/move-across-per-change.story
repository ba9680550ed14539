# A key that moves while its limit's `per` changes does not land in the limit's one bucket.
0 cluster
1514 apply limit=b per=key prefix.a=1000/d,1000 terms=2/s,100
3478 ask key=bob limit=b cost=33
17324 ask key=ann limit=b cost=200
17874 apply limit=b per=key terms=1000/d,1000
26274 ask key=ann limit=b
26274 apply limit=b terms=10/s,30
27976 apply limit=b terms=2/s,100
28376 stop
