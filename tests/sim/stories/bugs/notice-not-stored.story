# All nodes restart after a notice.
# Fails with: it has reached that 1 times
0 cluster
0 apply limit=a per=key window=month terms=,1000 notify
500 ask limit=a key=ann cost=1000
3000 stop_all
