# A node restarts after one busy counter has caused checkpoints of many idle ones.
# Fails with: it keeps something else than most copies of the shard
0 cluster
0 apply limit=a per=key terms=,100 window=day
300 crowd limit=a keys=20
500 ask limit=a key=ann times=100
500 ask limit=a key=bob times=100
3000 crash leader=0
