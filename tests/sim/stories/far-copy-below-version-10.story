# Below version 10, a slow answer beside a change of kind is charged twice.
0 cluster regions=3 seed=604707 version=9
5490 apply limit=a per=key strict terms=100/d,100
7462 ask key=ann limit=a cost=10 node=2
7482 apply limit=a node=4 per=key terms=100/d,100
