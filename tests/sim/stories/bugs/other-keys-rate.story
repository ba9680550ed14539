# Two keys lose their overrides under a blocked limit, the faster one first.
# Fails with: at most 1 were left
0 cluster
0 apply limit=a per=key terms=blocked
1000 override limit=a key=ann terms=200/d,200
1100 override limit=a key=bob terms=30/s,900
1500 ask limit=a key=ann cost=200
1500 ask limit=a key=bob cost=900
2000 clear limit=a key=bob
2500 clear limit=a key=ann
9000 override limit=a key=ann terms=200/d,200
9500 ask limit=a key=ann cost=100
10000 clear limit=a key=ann
11000 apply limit=a per=key terms=500/d,500
13000 ask limit=a key=ann cost=400
13000 ask limit=a key=bob cost=400
