# A request that lacks a slot in shadow mode, just after a fault, is still settled and billed.
0 cluster
0 apply limit=a count_all in_flight=1 shadow terms=,1000 window=week
1976 weather for=5000
8484 ask key=bob limit=b with=a
9404 ask key=bob limit=b after=9000 renew=700 used=3 with=a
