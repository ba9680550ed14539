# What every key owed after a crash at version 9 outlasts the upgrade.
0 cluster version=9
2830 apply limit=a per=key terms=1000/d,1000
4720 ask key=10.0.0.1 limit=a cost=333
4950 apply limit=a per=key terms=10/s,100
5370 crash leader=2
9246 upgrade
14610 apply limit=a per=key terms=1000/d,1000
