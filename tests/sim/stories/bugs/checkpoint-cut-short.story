# A node restarts after two busy counters have caused a checkpoint of the idle ones. State is written four times a second.
# Fails with: it keeps something else than most copies of the shard
0 cluster
0 apply limit=a per=key terms=,100 window=day
300 crowd limit=a keys=6
600 ask limit=a key=ann
600 ask limit=a key=bob
1000 ask limit=a key=ann
1000 ask limit=a key=bob
1400 ask limit=a key=ann
1400 ask limit=a key=bob
1800 ask limit=a key=ann
1800 ask limit=a key=bob
2200 ask limit=a key=ann
2200 ask limit=a key=bob
2600 ask limit=a key=ann
2600 ask limit=a key=bob
3000 ask limit=a key=ann
3000 ask limit=a key=bob
3400 ask limit=a key=ann
3400 ask limit=a key=bob
3800 ask limit=a key=ann
3800 ask limit=a key=bob
4200 ask limit=a key=ann
4200 ask limit=a key=bob
4600 ask limit=a key=ann
4600 ask limit=a key=bob
5000 ask limit=a key=ann
5000 ask limit=a key=bob
5400 ask limit=a key=ann
5400 ask limit=a key=bob
5800 ask limit=a key=ann
5800 ask limit=a key=bob
6200 ask limit=a key=ann
6200 ask limit=a key=bob
6600 ask limit=a key=ann
6600 ask limit=a key=bob
7000 ask limit=a key=ann
7000 ask limit=a key=bob
7400 ask limit=a key=ann
7400 ask limit=a key=bob
7800 ask limit=a key=ann
7800 ask limit=a key=bob
8200 ask limit=a key=ann
8200 ask limit=a key=bob
9500 crash leader=0
