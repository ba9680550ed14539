# A restarted node has no share yet, and shadow mode does not wait for one.
0 cluster
0 apply limit=c shadow terms=10/s,100
2618 ask key=ann limit=c node=1
21642 ask key=5:t-eve limit=b cost=30 node=1 with=c
27774 stop for=5000
37010 ask key=ann limit=c
