# A key has spent before its limit gets a window.
# Fails with: 999 remain, expected 599
0 cluster
0 apply limit=a per=key terms=1/d,1000
500 ask limit=a key=ann cost=400
1000 apply limit=a per=key window=month terms=,1000
6000 ask limit=a key=ann
