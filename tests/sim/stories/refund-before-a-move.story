# An in-memory key that has yet to move is not told of a refund that its move would lose.
0 cluster
20668 apply limit=a per=key terms=10/s,100
23868 ask key=10.0.0.1 limit=a after=600 cost=10 used=0
24438 apply limit=a per=key range.10.0.0.0/8=1000/d,1000 terms=10/s,100
