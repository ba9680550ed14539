# What a key owed under its own quota ends with the window, also if the override is cleared just then.
0 cluster
7368 apply limit=a per=key terms=,5000 window=week
7518 ask key=5:t-eve limit=a cost=500
22106 override key=5:t-eve limit=a terms=,30
22106 clear key=5:t-eve limit=a
22108 midnight limit=a in=0
