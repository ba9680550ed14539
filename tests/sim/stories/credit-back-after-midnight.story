# A call of the last window gives back lasting credit, after this window has drawn overage.
0 cluster nodes=3 shards=1
0 apply limit=a per=key window=day terms=,100 overage=200 strict
500 credit limit=a key=ann add=50 id=1
1000 ask limit=a key=ann cost=150 used=110 after=4000
1500 midnight limit=a in=200
3500 ask limit=a key=ann cost=130
