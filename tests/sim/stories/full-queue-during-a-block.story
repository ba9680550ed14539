# Requests wait for the end of a timed block, and fill the queue of their key.
0 cluster
0 apply limit=a max_wait=500 max_waiting=2 per=key terms=,5000 window=month
1450 override key=t-dan limit=a for=2500 terms=blocked
3620 ask key=t-dan limit=a times=5 wait=2500
