# A key that has spent gets a calendar of its own.
# Fails with: 1000 remain, expected 599 to 600
0 cluster
0 apply limit=a per=key window=month terms=,1000
500 ask limit=a key=ann cost=400
1000 calendar limit=a key=ann start=4/
