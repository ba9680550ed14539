# Just after a crash, a key leaves a blocked plan for slow terms. It takes no emptiness along.
0 cluster
504 apply limit=b keys.ann=free per=key plans.free=blocked terms=10/s,100
1424 crash leader=2
5898 apply limit=b keys.ann=1000/d,1000 per=key plans.free=blocked terms=10/s,100
12000 ask limit=b key=ann
