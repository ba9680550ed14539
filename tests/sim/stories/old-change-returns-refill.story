# At version 5, a change can return one second of refill.
0 cluster version=5
3070 ask key=t-dan limit=b every=150 times=100
8582 apply limit=b per=key terms=5/s,400
9486 ask key=t-dan limit=b cost=3 times=30
10386 apply limit=b per=key terms=5/s,60
10936 apply limit=b fairness=maxmin per=key terms=5/s,60
