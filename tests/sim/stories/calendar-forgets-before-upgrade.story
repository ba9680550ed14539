# What a new calendar has cancelled at version 5 stays cancelled after the upgrade.
0 cluster version=5
0 apply limit=a terms=,400 window=year
500 ask key=t-cat limit=a cost=300
824 apply limit=a terms=,1000 window=year
994 ask key=t-cat limit=a cost=100
996 ask key=t-cat limit=a
1036 apply limit=a terms=,400 window=day
1040 upgrade
1360 apply limit=a terms=,1000 window=week
