# The owner queues a request whose wait just suffices. Its node has less time left. If it
# refused the request, the owner would keep the tokens from later ones until it heard of that.
# Fails with: was told empty, but 0 remain, expected 27 to 28
0 cluster nodes=4 seed=483
0 apply limit=a max_wait=3000 per=key strict terms=100/s,100
500 ask key=ann limit=a cost=75
510 ask key=ann limit=a around cost=75 every=2 times=12 wait=483
