# A crash just after requests that drew overage forgets none of it.
0 cluster seed=145
0 apply limit=a overage=200 terms=,5000 window=week
500 ask key=5:t-eve limit=a cost=1666 times=8
670 ask key=5:t-eve limit=a times=100
1270 crash
