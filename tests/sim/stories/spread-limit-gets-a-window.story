# While a former spread limit waits for its shares, its empty bucket is no use, and its credit is not lost.
0 cluster
0 apply limit=a terms=,5000 window=quarter
100 credit limit=a add=2000
300 apply limit=a terms=100/m,100
3000 ask limit=a cost=7
5448 crash
6348 apply limit=a terms=,300 window=year
7420 usage limit=a
7500 backup
15000 usage limit=a
16000 restore
22000 usage limit=a
