# A ban comes soon after another.
# Fails with: the ban lasts 0.8 s, expected 2.4
0 cluster
0 apply limit=a ban=1 ban.for=800 ban.grow=3 ban.max=20000 per=key terms=1/d,1
3000 ask limit=a key=ann every=3000 times=4
