# Refusals of another key overtake requests that wait for the log. Their next copies must not begin a new round.
0 cluster regions=3
2312 ask key=5:t-eve limit=a cost=100 every=150 times=30
2352 ask key=5:t-eve limit=a every=150 node=4 times=100
2352 apply limit=a per=key regional terms=1000/d,1000
7618 override key=5:t-eve limit=a terms=100/d,100
8421 ask key=t-dan limit=a cost=50 times=10
8421 ask key=t-dan limit=a cost=50 node=1 times=20
