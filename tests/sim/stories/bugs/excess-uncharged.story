# A call costs far more than its estimate.
# Fails with: at least 79 of its excess were to be taken
0 cluster
0 apply limit=a per=key excess terms=100/d,100
500 ask limit=a key=ann cost=1 used=80 after=40
1500 ask limit=a key=ann cost=40
