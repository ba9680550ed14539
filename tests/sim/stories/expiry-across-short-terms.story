# Each leader's term ends before its node reads the wall clock. The override must still end.
0 cluster rotate=2500 seed=614610 shards=3
0 apply limit=a per=key terms=5/s,400
500 ask key=10.0.0.1 limit=a
4638 reset key=10.0.0.1 limit=a
6886 ask key=10.0.0.1 limit=a
8416 override key=10.0.0.1 limit=a for=600 node=1 terms=30/d,30
10806 ask key=10.0.0.1 limit=a
