# A reservation is settled with most of it used.
# Fails with: 50 were refunded, expected 10
0 cluster
0 apply limit=a per=key terms=1/d,100
500 ask limit=a key=ann cost=50 used=40 after=200
