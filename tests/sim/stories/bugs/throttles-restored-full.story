# A key of CL.THROTTLE is emptied before a crash, a backup and a restore.
# Fails with: 100 remain, expected 0 to 60
0 cluster
0 apply limit=throttle per=key terms=10/s,100
900 ask key=ann limit=throttle cost=100
1000 crash leader=0
3000 backup
3100 restore
