# A crash costs a blocked limit its allowance. That is no large part of the quota that it gets later.
0 cluster nodes=5 shards=3
0 apply limit=b per=key terms=1000/d,1000
4424 ask key=5:t-eve limit=b cost=3 every=2 times=30
6768 crash leader=4
8000 apply limit=b per=key terms=blocked
15166 apply limit=b per=key terms=blocked window=hour
15566 apply limit=b per=key terms=,100 window=hour
