# An advance of CL.THROTTLE from before a restore must not be refunded to the restored bucket.
0 cluster regional_throttle regions=3
0 apply limit=throttle per=key terms=1000/d,1000
5022 ask key=ann limit=throttle cost=750
5592 backup
13642 ask key=ann limit=throttle
24172 restore
