# A stranger frees no slot. A proxy frees its own by name at another node, also under a tenant.
0 cluster
0 apply limit=a in_flight=1 hold=9000 fairness=maxmin
0 apply limit=b per=key in_flight=1 hold=9000
500 ask limit=a tenant=hog after=1000 named stranger settle_at=1
500 ask limit=b after=1000 named stranger settle_at=1
1000 ask limit=a tenant=small
1000 ask limit=b
2000 ask limit=a tenant=small
2000 ask limit=b
