# The leader of an empty in-memory key crashes.
# Fails with: at most 50 were left
0 cluster
0 apply limit=a per=key terms=20/s,180
1000 ask limit=a key=ann cost=180
1100 crash leader=0
3500 ask limit=a key=ann node=1 cost=170
