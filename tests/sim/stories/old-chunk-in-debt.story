# At version 9, a key in debt spends its last chunk uncounted in the next window.
0 cluster version=9
500 apply limit=b charge terms=,1000 window=day
2604 ask key=ann limit=b cost=1000
14576 ask key=ann limit=b charge every=150 times=100
15548 midnight limit=b
