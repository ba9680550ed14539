# A busy key gets a calendar of its own.
# Fails with: its window ends in 302398 s, expected 251998
0 cluster
0 apply limit=a per=key window=month terms=,5000
1000 ask limit=a key=ann times=100
1360 calendar limit=a key=ann start=/Etc/GMT-14
