# A server hangs, recovers and is idle. Its next burst must not be bounded by the latency of the hang.
0 cluster outcomes
14706 apply limit=c ceilings terms=50/s,200
18559 ask key=bob limit=c node=4
19922 ask key=t-dan limit=b around times=100 with=c
20059 server for=9000 hangs node=4
44159 ask key=bob limit=c node=4 times=8
