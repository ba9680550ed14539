# All nodes restart after the records that one key keeps replacing have caused a checkpoint.
# Fails with: at most 0 were left
0 cluster
0 apply limit=a per=key strict sliding terms=100/m,100
0 apply limit=b per=key strict sliding terms=10/s,10
500 ask limit=a key=ann cost=100
1000 ask limit=b key=bob every=400 times=60
26000 stop_all
38000 ask limit=a key=ann cost=1
