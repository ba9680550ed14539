# All clocks are a year ahead for three seconds, and the leader crashes meanwhile. The bills survive, and so does what was spent.
# Fails with: at most 10 were left
0 cluster
0 apply limit=a per=key window=month terms=,100 strict
0 apply limit=b per=key window=day terms=,100
500 ask limit=a key=ann cost=90
500 ask limit=b key=ann cost=90
2000 wrong_clock all days=365 for=6000
4500 crash leader=0 for=50
14000 ask limit=a key=ann cost=50 times=3 around
14000 ask limit=b key=ann cost=50 times=3 around
15000 usage limit=a
15000 usage limit=b
16000 midnight limit=b in=500
18000 ask limit=b key=ann cost=100
