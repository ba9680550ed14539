# A holder crashes with an advance of a key that was just restored.
0 cluster nodes=4 regions=2
8142 apply limit=a per=key regional terms=,100 window=week
10514 backup
20590 restore
22292 hang_disk for=5000
27198 ask key=10.0.0.1 limit=a node=1
27220 crash node=3
