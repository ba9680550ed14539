# Credit is removed while a reservation holds it, and that is refunded.
# Fails with: 400 remain, expected 99 to 100
0 cluster nodes=3 shards=1
0 apply limit=a per=key window=month strict terms=,100
500 credit limit=a key=ann add=300 id=x
1000 ask limit=a key=ann cost=400 used=0 after=3000
2000 credit limit=a key=ann add=-300 id=y
