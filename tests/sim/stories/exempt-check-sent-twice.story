# The answer to a check of an exempt key is lost. Its second copy is no repeat of a billed call.
0 cluster nodes=5
0 apply limit=a keys.bob=exempt per=key terms=,30 window=day
0 apply limit=c terms=2/s,100
4502 ask key=10.0.0.1 limit=a
4824 ask key=t-dan limit=a
12726 weather for=5000 lose=100
13026 ask key=ann limit=a proxy
13046 ask key=t-cat limit=a with=c
13946 ask key=t-cat limit=a
15396 ask key=bob limit=a proxy
