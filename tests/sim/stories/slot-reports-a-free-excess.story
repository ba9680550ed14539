# The overdraft of a slot's settlement includes what its renewals have reported.
0 cluster
0 apply limit=a in_flight=5 terms=1000/d,1000
2734 ask key=bob limit=a after=3000 renew=1000 so_far=100 used=201
