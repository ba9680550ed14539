# A listing waits for a leader beyond its window's end, and shows that window with what the lost leader cost.
0 cluster disk=12 nodes=5
0 apply limit=a per=key terms=,1000 window=week
1440 ask key=ann limit=a
1862 ask key=bob limit=a every=2 times=30
1904 recover
5050 cut for=5000 node=3
6100 usage limit=a
11826 ask key=t-cat limit=a every=150 times=100
13486 midnight limit=a
