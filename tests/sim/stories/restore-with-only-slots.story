# A restore keeps what a key had spent before its limit had only slots.
0 cluster
2888 apply limit=a per=key terms=1000/d,1000
8010 ask key=bob limit=a
11260 apply limit=a in_flight=1 per=key
13210 backup
14118 restore
25254 apply limit=a per=key terms=1000/d,1000
