# A joint request needs a chunk of each of its slow limits, and refill cuts the one that comes first.
0 cluster one_owner
0 apply limit=b per=key terms=100/m,100
0 apply limit=a per=key terms=100/d,100
4464 ask key=ann limit=b cost=33 with=a
