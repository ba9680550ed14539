# Two requests take a quota's tokens at the turn of their other limit. The refusal of a third counts those tokens once.
0 cluster disk=12
0 apply limit=a keys.ann=,100 max_wait=500 per=key terms=,5000 window=week
15898 ask key=ann limit=b every=150 times=100 wait=300
17014 ask key=ann limit=b every=150 times=30 wait=2500 with=a
19990 ask key=ann limit=b cost=3 every=2 times=100
20054 apply limit=b max_wait=3000 per=key terms=10/s,100
20954 apply limit=b per=key terms=1000/d,1000
20974 ask key=ann limit=b cost=100 wait=300 with=a
