# A reservation of the last window is open, and a report adds to the error. Neither delays a notice.
0 cluster
5042 apply limit=b hold=2000 in_flight=5 notify=credit per=key plans.gold=,100,1 terms=,5000 window=week
7184 ask key=t-dan limit=b cost=500
7658 override key=t-dan limit=b terms=gold
9398 midnight limit=b
9720 ask key=t-dan limit=b cost=3750 served=twice timeout=1
11942 ask key=t-dan limit=b after=0 used=500
