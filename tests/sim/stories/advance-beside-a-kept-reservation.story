# Refill that passes while a client's reservation is open is not taken from an unspent advance.
0 cluster regions=3 seed=655349 shards=2
500 apply limit=b per=key regional terms=50/s,200
13200 ask key=t-cat limit=b cost=50 node=0
13400 ask key=t-cat limit=b cost=50 node=0 used=50 after=3000
15400 ask key=t-cat limit=b cost=190 node=0
