# An override is cleared, and the one below it is in force again.
# Fails with: 100 remain, expected 49 to 50
0 cluster
0 apply limit=a per=key terms=1/d,100
500 override limit=a key=ann terms=1/d,50
1000 override limit=a key=ann terms=blocked
1500 clear limit=a key=ann layer=block
