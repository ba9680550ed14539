# One reported request does not make the unreported ones that follow count as a hang.
0 cluster
4895 apply limit=c ceilings terms=50/s,200
5900 ask key=5:t-eve limit=a after=600 used=5 with=c
20652 ask key=5:t-eve limit=a times=30 with=c
27594 ask key=ann limit=c times=8
