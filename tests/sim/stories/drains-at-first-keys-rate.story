# A blocked limit's empty table is gone, so a key whose override ends drains at the rate of another.
0 cluster
0 apply limit=a per=key terms=1000/d,1000
500 apply limit=a per=key terms=blocked
1622 override key=ann limit=a for=600 terms=100/d,100
2172 ask key=ann limit=a
7718 ask key=10.0.0.1 limit=a every=300 times=4
8542 override key=10.0.0.1 limit=a for=600 terms=1000/d,1000
15694 apply limit=a per=key terms=1000/d,1000
16094 ask key=10.0.0.1 limit=a
