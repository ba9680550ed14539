# Usage counts what a lowering hides of a key whose record has yet to move.
0 cluster
15020 apply limit=a per=key terms=,5000 window=day
27396 ask key=10.0.0.1 limit=a cost=1666
28336 apply limit=a per=key range.10.0.0.0/8=,400 terms=,100 window=day
