# A request that may wait takes its rate again when its quota is slow, and the quota only once.
0 cluster
0 apply limit=c terms=100/m,100
1950 apply limit=b max_wait=3000 terms=,100 window=month
9157 slow_disk for=20000 leader=1
10910 ask key=bob limit=c every=150 times=56 wait=2500 with=b
