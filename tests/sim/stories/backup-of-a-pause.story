# A backup has the pause of a limit without keys.
0 cluster
0 apply limit=a max_pause=20000 terms=10/s,10
2000 ask cost=0 key=ann limit=a pause=15000 peek
2500 backup
4000 restore
9000 ask key=ann limit=a
