# Each client hangs up, serves its call and reports it at another node. Some reports overtake the
# refund of the node that was asked.
# Fails with: its use is 20, expected 30
0 cluster nodes=3 shards=1
0 apply limit=a per=key window=day terms=,100 strict
1000 ask limit=a key=ann cost=10 node=0 timeout=0 served=yes settle_at=1
1200 ask limit=a key=ann cost=10 node=1 timeout=0 served=yes settle_at=2
1400 ask limit=a key=ann cost=10 node=2 timeout=0 served=yes settle_at=0
