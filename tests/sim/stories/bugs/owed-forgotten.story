# A limit is lowered below what a key has spent, and raised again.
# Fails with: 90 remain, expected 19 to 20
0 cluster
0 apply limit=a per=key terms=1/d,100
500 ask limit=a key=ann cost=80
1000 apply limit=a per=key terms=1/d,10
1500 apply limit=a per=key terms=1/d,100
