# The ban ends between the two peeks of explain, and the bucket is empty.
0 cluster seed=618040
12494 apply limit=a ban=2 ban.for=800 ban.grow=2 ban.max=3000 per=key terms=20/s,100
13064 ask key=bob limit=a
13214 ask key=t-dan limit=a cost=75
13236 ask key=t-dan limit=a cost=75
13406 ask key=t-dan limit=a cost=33
13806 apply limit=a ban=2 ban.grow=2 ban.max=3000 per=key terms=30/d,30
14206 explain key=t-dan limit=a
