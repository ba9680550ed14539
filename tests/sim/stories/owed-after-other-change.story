# A change that concerns no bucket does not cancel what a busy in-memory key owes in the log.
0 cluster
0 apply limit=a per=key terms=10/s,100
500 ask limit=a key=ann cost=100
600 apply limit=a per=key terms=10/s,10
900 ask limit=a key=ann cost=3 times=60 every=250
12000 apply limit=a per=key terms=10/s,10 max_wait=1
13000 crash leader=0 for=50
15000 apply limit=a per=key terms=10/s,100 max_wait=1
15600 ask limit=a key=ann cost=60
