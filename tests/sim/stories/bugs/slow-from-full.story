# A limit whose key is empty becomes slow.
# Fails with: 100 remain, expected 3 to 4.5
0 cluster
0 apply limit=a per=key terms=20/s,100
1000 ask limit=a key=ann cost=100
1200 apply limit=a per=key terms=1/d,100
