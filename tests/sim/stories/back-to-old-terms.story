# A key that gets its own terms and loses them while a request waits regains nothing.
0 cluster disk=12
23520 lists limit=a
25402 apply limit=a per=key terms=,5000 window=month
26302 ask key=ann limit=a
26452 ask key=ann limit=a
26452 ask key=ann limit=a cost=500
26452 override key=ann limit=a terms=,5000
26472 clear key=ann limit=a
