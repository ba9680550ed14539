# A settlement arrives twice.
# Fails with: 40 remain, expected 29 to 30
0 cluster
0 apply limit=a per=key terms=1/d,100
500 ask limit=a key=ann cost=40 used=40 after=5000
600 ask limit=a key=ann node=1 cost=40 used=30 after=600
1000 weather double=1000
