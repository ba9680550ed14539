# All hosts are down. Two guests have each other, but neither has a share to lend.
0 cluster guests=2
0 apply limit=a terms=1000/s,1000
0 apply limit=b terms=1000/s,1000
500 ask limit=a node=3 times=140 every=100
500 ask limit=a with=b node=4 times=140 every=100
2000 outage for=12000
