# A ban that comes soon after another is longer.
0 cluster
0 apply limit=a ban=1 ban.for=800 ban.grow=3 ban.max=20000 per=key terms=1/d,1
3000 ask key=ann limit=a every=3000 times=4
