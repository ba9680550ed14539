# After a crash and a restore, a full bucket owes what a larger one lacked. A slow override waits.
0 cluster
1050 apply limit=b charge per=key prefix.t-c=20/s,100 terms=10/s,30
3670 crash leader=1
4092 backup
6598 restore
13702 ask key=10.0.0.1 limit=b
14102 override key=10.0.0.1 limit=b terms=2/s,100
