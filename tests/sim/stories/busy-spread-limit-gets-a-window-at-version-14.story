# One busy spread limit becomes a quota, and another a quota for each key. The upgrade keeps their use.
0 cluster shards=2 version=14
0 apply limit=a terms=100/s,1000
0 apply limit=b terms=100/s,1000
2000 ask limit=a around times=200 every=20
2000 ask limit=b key=ann around times=200 every=20
3000 apply limit=a node=1 terms=,5000 window=day
3500 apply limit=b node=2 per=key terms=,100 window=month
8000 usage limit=a
8000 usage limit=b
9000 upgrade
25000 usage limit=a
25000 usage limit=b
