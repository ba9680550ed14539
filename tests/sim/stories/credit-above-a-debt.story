# A reservation takes the last credit of a key in debt, and its replica restarts.
0 cluster
0 apply limit=a charge per=key strict terms=,400 window=year
500 ask key=bob limit=a charge cost=600
700 credit key=bob limit=a add=40 id=a
1200 ask key=bob limit=a cost=40 used=10 after=3000
1500 crash leader=0 for=50
