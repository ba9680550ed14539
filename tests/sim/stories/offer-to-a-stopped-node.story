# New leaders balance towards a node that has stopped, before they hear of its stop.
0 cluster nodes=3 shards=16 rotate=1000
0 apply limit=a per=key terms=100/d,100
500 ask limit=a key=ann
4000 stop node=0 lingers=500 for=1500
8000 stop node=1 lingers=500 for=1500
12000 stop node=2 lingers=500 for=1500
16000 ask limit=a key=ann
