# All nodes restart while an admission is in the window.
# Fails with: at most 0 were left
0 cluster
0 apply limit=a per=key strict sliding terms=100/m,100
500 ask limit=a key=ann cost=100
3000 stop_all
15000 ask limit=a key=ann cost=5
