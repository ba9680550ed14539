# A backup is taken just after a crash that lost an empty in-memory key.
# Fails with: 100 remain, expected 0 to 59
0 cluster
0 apply limit=a per=key terms=10/s,100
900 ask limit=a key=ann cost=100
1000 crash leader=0
3000 backup
3100 restore
