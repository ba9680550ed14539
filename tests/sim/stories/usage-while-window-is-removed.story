# Usage lists no empty window for a limit that has just lost its calendar.
0 cluster
0 apply limit=a per=key terms=,30 window=week
500 ask key=t-dan limit=a
5566 apply limit=a node=2 per=key terms=5/s,400
5586 usage limit=a
