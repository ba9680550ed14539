# A leader crashes with unlogged spends of a key that has its own calendar.
# Fails with: 4959 remain, expected 4915 to 4949
0 cluster
0 apply limit=a per=key window=month terms=,5000
200 calendar limit=a key=ann start=4/
500 ask limit=a key=ann times=55
1000 cut leader=0
1100 crash leader=0 for=3000
