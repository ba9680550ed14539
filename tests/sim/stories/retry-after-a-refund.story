# A client of a spread limit that waits as told is admitted, also after a failed collection and a refund.
0 cluster
17618 ask key=t-cat limit=b cost=400 every=300 node=1 times=8
18518 apply limit=b terms=5/s,400
21440 ask key=t-cat limit=b
21860 ask key=t-cat limit=b after=3000 cost=3 node=1 used=1
22660 ask key=t-cat limit=b after=3000 cost=3 node=2 used=1
23080 ask key=t-cat limit=b cost=3 times=8
23980 ask key=t-cat limit=b cost=10 obey
25280 ask key=t-cat limit=b cost=100
25680 ask key=t-cat limit=b cost=10 obey
