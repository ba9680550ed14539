# A slot's answer tells the bucket's level, also at a node that still knows only the slots.
0 cluster
9790 apply limit=a in_flight=1 keys.ann=100/d,100 per=key
10692 ask key=ann limit=a times=100
11592 apply limit=a in_flight=2 per=key terms=1000/d,1000
