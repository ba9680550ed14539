# A leader is cut off and crashes while requests draw overage.
# Fails with: its credit and overage are 0 and 40, expected 0 and 50 to 60
0 cluster
0 apply limit=a overage=200 terms=,5000 window=week
500 ask limit=a cost=5000
600 ask limit=a times=50
1000 cut leader=0
1100 crash leader=0 for=3000
