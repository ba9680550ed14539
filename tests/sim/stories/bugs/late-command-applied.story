# Copies of an override arrive after the next one.
# Fails with: the burst is 30, expected 60
0 cluster
0 apply limit=a per=key terms=1/d,100
1000 weather for=2000 double=1000 late=300 delay=3000
1010 override limit=a key=ann terms=1/d,10
1020 override limit=a key=ann terms=1/d,20 node=1
1030 override limit=a key=ann terms=1/d,30 node=2
1040 override limit=a key=ann terms=1/d,40
1050 override limit=a key=ann terms=1/d,50 node=1
1060 override limit=a key=ann terms=1/d,60 node=2
