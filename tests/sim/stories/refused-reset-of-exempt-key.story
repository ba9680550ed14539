# The reset of an exempt key of a blocked limit is refused, so the key keeps what it has spent.
0 cluster
5534 apply limit=a per=key plans.free=exempt plans.gold=10/s,100 prefix.t-c=gold terms=blocked
7234 ask key=t-cat limit=a cost=22 times=4
7634 override key=t-cat limit=a terms=free
10320 reset key=t-cat limit=a
10720 clear key=t-cat limit=a
