# Seconds after a crash, a restarted node finds no tokens because a peer has just collected them.
0 cluster nodes=4 seed=758279
0 apply limit=b adapt terms=50/s,200
0 apply limit=a per=key shadow terms=2/s,100
502 crash for=50 leader=4
502 crash for=50 node=3
2324 ask key=t-dan limit=a cost=10
3224 ask key=t-dan limit=a cost=33
5206 ask key=t-dan limit=a cost=75 with=b
5210 ask key=t-dan limit=a node=3 with=b
