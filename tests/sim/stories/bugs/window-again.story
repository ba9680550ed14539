# The leader's clock falls back over midnight and returns.
# Fails with: 999 remain, expected 399
0 cluster version=10
0 apply limit=a per=key window=day terms=,1000
500 midnight limit=a
1500 ask limit=a key=ann cost=600
2000 skew leader=0 by=-60000 for=2000
3000 ask limit=a key=ann
