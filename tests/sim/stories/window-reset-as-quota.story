# A key is reset while its limit is a quota. Its entries are gone when the window is back.
0 cluster
0 apply limit=a per=key strict sliding terms=30/m,30
500 ask limit=a key=ann cost=22
1000 apply limit=a per=key window=month terms=,30
2000 reset limit=a key=ann
3000 apply limit=a per=key strict sliding terms=30/m,30
4000 ask limit=a key=ann cost=30
