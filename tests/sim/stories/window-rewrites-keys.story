# A new window writes no records, even with a key above a lowered quota.
0 cluster
0 apply limit=a per=key window=month terms=,1000
500 ask limit=a key=ann cost=900
600 crowd limit=a keys=4000
8000 apply limit=a per=key window=month terms=,100
9000 midnight limit=a
10000 ask limit=a key=ann
