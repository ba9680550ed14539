# A settlement above its reservation is billed at its real cost.
0 cluster
0 apply limit=a per=key window=month terms=,1000
500 ask limit=a key=ann cost=100 used=400 after=50
1500 usage limit=a
