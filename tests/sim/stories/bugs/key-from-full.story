# A key that has spent gets terms of its own.
# Fails with: 90 remain, expected 9 to 10
0 cluster
0 apply limit=a per=key terms=1/d,100
500 ask limit=a key=ann cost=80
1000 override limit=a key=ann terms=1/d,90
