# Copies of refused requests arrive after a reset.
# Fails with: 60 remain, expected 99 to 100
0 cluster
0 apply limit=a per=key terms=1/d,100
500 ask limit=a key=ann cost=100
1000 weather for=300 double=1000 late=500 delay=3000
1010 ask limit=a key=ann node=1 cost=5 times=15
2200 reset limit=a key=ann
