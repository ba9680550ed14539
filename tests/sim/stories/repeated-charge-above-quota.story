# A strict charge that a node repeats is refused as it was the first time.
0 cluster seed=552809
13702 apply limit=a terms=,5000 window=day
16498 ask key=ann limit=a cost=1666
19940 apply limit=a charge strict terms=,100 window=week
23550 crash for=50
23950 ask key=10.0.0.1 limit=a charge id=twice
