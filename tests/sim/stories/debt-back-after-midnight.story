# A call of the last window gives back its debt, after this window has drawn overage.
0 cluster nodes=3 shards=1
0 apply limit=a per=key window=day terms=,100 overage=50 strict charge
1000 ask limit=a key=ann cost=60 used=20 after=4000
1200 ask limit=a key=ann cost=130 charge
1500 midnight limit=a in=200
3500 ask limit=a key=ann cost=90
