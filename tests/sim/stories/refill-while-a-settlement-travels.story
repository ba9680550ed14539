# The refill takes the room of a refund that is on its way to another region.
0 cluster regions=3
0 apply limit=b strict terms=20/s,100
0 apply limit=a strict terms=100/m,100
26498 ask key=t-dan limit=a after=0 cost=10 used=0 with=b
