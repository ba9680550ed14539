# A long call reports its cost so far, and refill meanwhile takes the room of its refund.
0 cluster seed=766164
0 apply limit=a terms=10/s,30
21562 ask key=10.0.0.1 limit=a cost=10
22462 ask key=10.0.0.1 limit=a after=3000 cost=10 renew=1000 so_far=100 used=5
