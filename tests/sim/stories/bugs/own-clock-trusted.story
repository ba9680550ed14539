# The leader's clock is a year ahead, also across its restart. No window begins, and no block ends.
# Fails with: at most 10 were left
0 cluster
0 apply limit=a per=key window=month terms=,100 strict
500 ask limit=a key=ann cost=90
600 override limit=a key=bob terms=blocked for=60000
2000 wrong_clock leader=0 days=365 for=12000
3500 ask limit=a key=ann cost=50 times=3 around
4000 crash leader=0 for=50
9000 ask limit=a key=ann cost=50 times=3 around
9000 ask limit=a key=bob times=3 around
10000 usage limit=a
