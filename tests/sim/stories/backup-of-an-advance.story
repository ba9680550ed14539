# A backup counts an open advance as spent.
0 cluster regions=3
2392 apply limit=b per=key regional terms=100/d,100
7440 backup
7460 ask key=t-cat limit=b
22708 restore
