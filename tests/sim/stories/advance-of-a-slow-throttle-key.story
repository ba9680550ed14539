# What a slow key of CL.THROTTLE has not spent of its advances comes back.
0 cluster regional_throttle regions=2
0 apply limit=throttle per=key terms=5/s,400
1050 ask key=ann limit=throttle
1050 ask key=ann limit=throttle
