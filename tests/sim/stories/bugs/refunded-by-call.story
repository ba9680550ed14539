# The second call draws overage only because the first has reserved more than it uses.
# Fails with: its credit and overage are 0 and 20, expected 0 and 0
0 cluster nodes=3 shards=1
0 apply limit=a per=key window=day terms=,100 overage=200
1000 ask limit=a key=ann cost=80 used=10 after=600
1200 ask limit=a key=ann cost=40
