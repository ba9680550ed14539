# A busy quota becomes strict.
# Fails with: 4935 remain, expected 4921 to 4929
0 cluster disk=10
0 apply limit=a per=key window=day terms=,5000
900 ask limit=a key=ann every=2 times=100
1040 ask limit=a key=ann every=1 peek times=80
1040 apply limit=a per=key window=day terms=,5000 strict
