# Copies of a reset arrive while its key is spent, at a version whose leaders accept late copies.
# Fails with: 97 remain, expected 40 to 43
0 cluster version=5
0 apply limit=a per=key terms=1/d,100
1000 weather for=600 double=1000 late=500 delay=3000
1010 reset limit=a key=ann node=1
1020 reset limit=a key=ann node=1
1030 reset limit=a key=ann node=1
1700 ask limit=a key=ann times=30 every=100 cost=3
