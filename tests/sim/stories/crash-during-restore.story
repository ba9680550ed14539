# A crash during a restore costs the request that was in flight.
0 cluster
0 apply limit=throttle per=key terms=1000/d,1000
10912 backup
11312 restore
12366 cut for=5000
20714 cut
23234 weather
26468 ask key=t-dan limit=throttle
26638 ask key=t-dan limit=throttle cost=100
26640 crash leader=2
