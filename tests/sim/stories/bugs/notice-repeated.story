# A key goes on spending above a threshold.
# Fails with: it has had one in this window
0 cluster
0 apply limit=a per=key window=month terms=,1000 notify
500 ask limit=a key=ann cost=850
1000 ask limit=a key=ann cost=20 times=3 every=300
