# A slot's answer tells the level after its own cost, also if that is zero and a reset follows.
0 cluster
20474 apply limit=b charge per=key terms=,400 window=week
24914 ask key=bob limit=b charge cost=300 times=4
26416 midnight limit=b
28120 apply limit=b in_flight=5 per=key terms=,1000 window=month
29020 ask key=bob limit=b after=40 cost=100
29460 ask key=bob limit=b cost=100 every=0 times=8
29464 reset key=bob limit=b
