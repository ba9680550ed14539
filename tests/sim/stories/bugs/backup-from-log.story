# A backup is taken just after a spend.
# Fails with: 4960 remain, expected 4949 to 4950
0 cluster
0 apply limit=a per=key window=month terms=,5000
500 ask limit=a key=ann times=50
1000 backup
2000 restore
