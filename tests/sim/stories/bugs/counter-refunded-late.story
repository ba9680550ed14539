# A reservation is settled after its key was reset and spent again.
# Fails with: 800 remain, expected 400
0 cluster
0 apply limit=a per=key window=month terms=,1000
500 ask limit=a key=ann cost=400 used=0 after=1500
1000 reset limit=a key=ann
1500 ask limit=a key=ann cost=600
