# A change frees a key and adds in_flight. A node that has not heard of it asks for no slot.
0 cluster
0 apply limit=a keys.ann=free per=key plans.free=blocked terms=10/s,30
1400 ask key=ann limit=a times=100
1440 apply limit=a in_flight=5 per=key terms=10/s,30
