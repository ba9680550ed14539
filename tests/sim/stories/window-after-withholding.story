# A lower quota keeps the part that a recovery has withheld, and not the amount.
0 cluster
1570 apply limit=a per=key terms=100/m,100
2510 ask key=t-dan limit=a cost=75
4388 recover withhold=100
29302 apply limit=a per=key terms=,30 window=week
