# Tokens that were logged ahead as a debt count as use when they are spent after midnight.
0 cluster
0 apply limit=a charge terms=,30 window=day
25280 ask key=10.0.0.1 limit=a cost=22
26320 ask key=10.0.0.1 limit=a
26470 ask key=10.0.0.1 limit=a cost=3
27370 ask key=10.0.0.1 limit=a charge cost=3
27390 midnight limit=a in=0
27410 ask key=10.0.0.1 limit=a
