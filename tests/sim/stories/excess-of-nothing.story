# What is used after a reservation of cost 0 is billed.
0 cluster
0 apply limit=a per=key terms=,30 window=week
0 apply limit=b per=key terms=,30 window=week in_flight=2
500 ask key=ann limit=a cost=0 after=40 used=6
500 ask key=ann limit=b cost=0 after=40 used=6
