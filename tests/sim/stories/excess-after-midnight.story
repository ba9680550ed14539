# An excess that is settled after midnight draws the credit of its own window, and then overage.
0 cluster nodes=3 shards=1
0 apply limit=a per=key window=day terms=,100 overage=50 strict charge
500 credit limit=a key=ann add=40 id=1 this_window
1000 ask limit=a key=ann cost=60 used=160 after=3000
1500 midnight limit=a in=200
