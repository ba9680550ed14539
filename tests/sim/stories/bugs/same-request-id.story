# Requests are on their way while their limit becomes strict.
# Fails with: 950 remain, expected 900 to 948
0 cluster disk=60
0 apply limit=a per=key terms=1/d,1000
950 ask limit=a key=ann around times=100 every=3
1000 apply limit=a per=key terms=1/d,1000 strict
