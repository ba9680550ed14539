# A banned key asks at every node after its leader has crashed.
# Fails with: the key is banned
0 cluster
0 apply limit=a per=key terms=1/s,2 ban=1 ban.for=20000
1000 ask limit=a key=ann times=4
2000 crash leader=0
7000 ask limit=a key=ann around times=3
