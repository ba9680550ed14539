# A node that leaves sends its waiting clients away at once.
0 cluster nodes=4
20766 apply limit=a max_wait=3000 terms=5/s,60
21166 ask key=ann limit=a cost=45
24418 ask key=ann limit=a cost=20
26458 ask key=ann limit=a times=100 wait=2500
26858 leave
