# A reservation that only shadow mode admitted is settled.
# Fails with: 500 were refunded, expected 0
0 cluster
0 apply limit=a per=key window=month terms=,1000 shadow count_all
500 ask limit=a key=ann cost=800
1000 ask limit=a key=ann cost=500 used=0 after=300
