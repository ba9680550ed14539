# A restore refills by a slower override, although that has ended since the backup.
0 cluster
0 apply limit=a per=key prefix.a=1000/d,1000 terms=100/d,100
500 ask key=ann limit=a
1956 override key=ann limit=a for=2500 terms=100/d,100
2106 backup
10026 restore
13772 ask key=ann limit=a
