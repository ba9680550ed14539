# A busy key gets a top-up.
# Fails with: 4939 remain, expected 5239
0 cluster disk=30
0 apply limit=a per=key window=month terms=,5000
1000 ask limit=a key=ann times=100 every=5
1250 credit limit=a key=ann add=300 id=x
