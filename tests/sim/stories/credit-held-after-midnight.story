# A reservation of the new window holds the lasting credit while an excess of the last one is settled.
0 cluster nodes=3 shards=1
0 apply limit=a per=key window=day terms=,100 overage=200 strict charge
500 credit limit=a key=ann add=30 id=1
1000 ask limit=a key=ann cost=100 used=120 after=4000
1500 midnight limit=a in=200
3500 ask limit=a key=ann cost=130 used=100 after=2500
