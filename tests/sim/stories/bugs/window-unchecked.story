# The bucket has refilled by half while the first admission is still in the window.
# Fails with: at most 0 were left
0 cluster
0 apply limit=a per=key strict sliding terms=100/10s,100
500 ask limit=a key=ann cost=100
5500 ask limit=a key=ann cost=40
