# A window ends soon after an advance was given.
# Fails with: at most 991 were left
0 cluster regions=3
0 apply limit=a per=key regional terms=,1000 window=day
1500 midnight limit=a in=3000
2000 ask limit=a key=ann node=1
6000 ask limit=a key=ann node=1 times=9
7000 ask limit=a key=ann node=0 cost=1000
