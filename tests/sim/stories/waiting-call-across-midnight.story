# A leader counts a waiting call and crashes. The next one answers it in a new window.
0 cluster disk=12
500 crash for=700
3252 apply limit=b max_wait=3000 terms=,1000 window=week
14950 ask key=ann limit=b times=100 wait=300
14970 crash leader=3
15122 midnight key=ann limit=b
