# A lowered window holds more than its number. That counts as debt, so less of an excess is taken.
0 cluster
520 apply limit=a excess per=key sliding strict terms=100/5s,100
1570 ask key=t-cat limit=a cost=33
2540 ask key=t-cat limit=a cost=10
3000 ask key=t-cat limit=a after=3000 used=21
4800 apply limit=a excess per=key sliding strict terms=30/5s,30
