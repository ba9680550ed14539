# An override ends while the shard makes another change. It must not wait for the next reading of the clock.
0 cluster regions=3 seed=612390
4934 apply limit=a per=key plans.free=100/d,100 terms=100/d,100
5834 crash for=5000
10460 apply limit=b per=key terms=1000/d,1000
11952 ask key=ann limit=b every=150 times=30
13402 override key=ann limit=b for=600 terms=100/d,100
14806 override key=10.0.0.1 limit=a node=2 terms=free
