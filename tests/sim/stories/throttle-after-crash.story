# A bucket of CL.THROTTLE refills from a crash, also before its first use.
0 cluster regions=3 seed=1
0 apply limit=b terms=100/d,100
0 apply limit=a terms=1000/d,1000
0 apply limit=throttle per=key terms=10/s,100
802 crash leader=4
4000 ask key=ann limit=throttle cost=1
