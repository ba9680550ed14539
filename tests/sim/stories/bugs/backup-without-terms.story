# A key with an override is backed up and restored.
# Fails with: 100 remain, expected 9 to 10
0 cluster
0 apply limit=a per=key terms=1/d,100
500 override limit=a key=ann terms=1/d,10
1000 backup
2000 restore
