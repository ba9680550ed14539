# After a crash, a key that has spent gets a blocked plan, which is then unblocked.
# Fails with: 90 remain, expected 0 to 63.7
0 cluster
0 apply limit=a per=key terms=10/s,90
1300 ask limit=a key=ann cost=80
1400 crash leader=0
3200 apply limit=a keys.ann=free per=key plans.free=blocked terms=11/s,100
3800 apply limit=a keys.ann=free per=key plans.free=10/s,90 terms=11/s,100
