# A busy key of a quota is reset.
# Fails with: 2937 remain, expected 4987 to 4999
0 cluster disk=30
0 apply limit=a per=key window=month terms=,5000
500 ask limit=a key=ann cost=2000
1000 ask limit=a key=ann times=100 every=5
1250 reset limit=a key=ann
