# A quota counts requests that are answered after its limit has lost its window.
0 cluster disk=12 nodes=5
900 apply limit=a per=key terms=,1000 window=day
2100 midnight limit=a
2162 ask key=t-cat limit=a
5380 ask key=t-cat limit=a
5380 clear key=t-cat limit=a
5380 ask key=t-cat limit=a every=2 times=30
5420 apply limit=a keys.t-cat=100/d,100 per=key terms=10/s,30
