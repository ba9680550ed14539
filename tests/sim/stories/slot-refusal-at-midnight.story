# The refusal of a slot tells what is left in the window that has just begun.
0 cluster rotate=2500
0 apply limit=b charge in_flight=5 max_keys=2 per=key prefix.t-c=,100,1 terms=,400 window=day
920 apply limit=a terms=,1000 window=week
940 ask key=t-cat limit=a with=b
1000 ask key=bob limit=b
5372 ask key=5:t-eve limit=b charge
11626 midnight limit=a
11628 ask key=5:t-eve limit=b
