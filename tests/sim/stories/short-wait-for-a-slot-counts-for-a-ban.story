# A wait for a slot that ends before its first answer arrives still counts towards a ban.
0 cluster
15110 apply limit=a ban=1 ban.grow=2 ban.max=60000 in_flight=5 max_wait=2 per=key priorities.low=200
18210 ask key=10.0.0.1 limit=a
19110 ask key=10.0.0.1 limit=a low times=4 wait=2500
