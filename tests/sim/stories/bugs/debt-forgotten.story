# The leader of an in-memory key in debt crashes.
# Fails with: at most -24.9 were left
0 cluster
0 apply limit=a per=key terms=25/s,100 charge
1000 ask limit=a key=ann cost=100 charge times=2
1100 crash leader=0
4000 ask limit=a key=ann node=1 cost=10
