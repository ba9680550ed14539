# After a ban, a wait for a slot that is shorter than a round trip begins the next one.
0 cluster
14640 apply limit=a ban=1 ban.grow=2 ban.max=3000 in_flight=2 max_wait=1 per=key
15542 ask key=bob limit=a every=150 times=30 wait=2500
