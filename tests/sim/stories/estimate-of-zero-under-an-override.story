# An open estimate of 0 is a use, so the bill names the quota under which it was made.
0 cluster
18502 apply limit=a excess per=key terms=,100 window=hour
18904 ask key=ann limit=a
21118 ask key=ann limit=a cost=0 times=30 used=0
21120 override key=ann limit=a terms=,30
