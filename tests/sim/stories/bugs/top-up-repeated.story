# A top-up is sent twice with one id.
# Fails with: 1600 remain, expected 1299 to 1300
0 cluster
0 apply limit=a per=key window=month terms=,1000
500 credit limit=a key=ann add=300 id=x
1000 credit limit=a key=ann add=300 id=x
