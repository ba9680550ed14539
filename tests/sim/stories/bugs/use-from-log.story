# Use is listed just after it was spent.
# Fails with: its use is 40, expected 50
0 cluster
0 apply limit=a per=key window=month terms=,5000
500 ask limit=a key=ann times=50
1000 usage limit=a
