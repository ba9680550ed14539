# A strict limit reports no refund that its change of mode would lose.
0 cluster
5178 apply limit=a per=key strict terms=100/d,100
12522 ask key=t-cat limit=a after=0 every=0 times=4 used=0
12524 override key=t-cat limit=a terms=10/s,100
12526 apply limit=a per=key terms=100/d,100
