# The key's bucket is full long before the crash, and shard time must go on being logged for its
# entry. Otherwise the next leader would keep that entry for another window.
0 cluster
0 apply limit=a per=key strict sliding terms=100/20s,100
500 ask limit=a key=ann
15000 crash leader=0 for=50
25000 ask limit=a key=ann cost=100
