# A lowered quota is in debt and still has credit. An excess takes the credit, and no more debt.
0 cluster
0 apply limit=a excess per=key terms=,1000 window=day
1972 credit key=ann limit=a add=2000
3072 ask key=ann limit=a after=600 cost=100 every=15 times=30 used=201
3112 apply limit=a excess per=key terms=,30 window=day
3132 ask key=ann limit=a
