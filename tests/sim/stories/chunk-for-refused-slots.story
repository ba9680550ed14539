# Tokens that were logged for requests that then find no slot go back before a crash bills them.
0 cluster
4152 apply limit=a in_flight=5 terms=,400 window=week
6544 ask key=ann limit=a cost=40 every=2 times=100
9064 crash leader=1
