# The window admits its part of a request, and the other limit refuses.
# Fails with: 40 remain, expected 100
0 cluster
0 apply limit=a per=key strict sliding terms=100/m,100
0 apply limit=b per=key strict terms=100/d,100
500 ask limit=b key=ann cost=100
1000 ask limit=a with=b key=ann cost=60
3000 ask limit=a key=ann cost=100
