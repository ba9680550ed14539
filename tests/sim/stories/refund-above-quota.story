# A refund after a downgrade cannot be spent while the key is above its new quota.
0 cluster
0 apply limit=a per=key window=month terms=,5000
500 ask limit=a key=ann cost=3000
600 ask limit=a key=ann cost=1000 used=0 after=1000
1000 apply limit=a per=key window=month terms=,1000
2500 ask limit=a key=ann cost=500
