# The leader's disk is slow. Strict calls go on, and their bill is exact.
# Fails with: its node still leads
0 cluster shards=3
0 apply limit=a per=key window=month terms=,1000 strict
500 slow_disk leader=0 sync=250 for=30000
600 ask limit=a key=ann times=100 every=280 around
29000 usage limit=a
