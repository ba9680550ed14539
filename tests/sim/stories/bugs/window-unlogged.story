# A window ends during an election.
# Fails with: 380 remain, expected 395 to 980
0 cluster
0 apply limit=a per=key window=day terms=,1000
500 ask limit=a key=ann cost=400
1000 crash leader=0
1100 midnight limit=a
1500 ask limit=a key=ann around cost=20 times=80 every=30
