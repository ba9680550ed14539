# A request takes a limit again, and the network loses the first copy of its refund.
0 cluster nodes=4 one_owner
0 apply limit=j per=key terms=1000/d,1000
0 apply limit=b max_wait=3000 per=key terms=10/s,100
18350 weather for=5000 lose=100
22067 ask key=bob limit=b and=j times=90 wait=2500
30000 ask key=bob limit=j
