# A key loses its own calendar together with its limit's window, and later shares what a crash withheld in the limit's.
0 cluster
7490 ask key=bob limit=a every=150 times=100
7530 apply limit=a per=key terms=,30 window=year
8490 override key=bob limit=a terms=,5000
9560 midnight key=bob limit=a
10462 crash leader=2
17026 apply limit=a per=key terms=,30 window=month
17466 calendar key=bob limit=a start=17/
22312 apply limit=a keys_start.t-cat=/Etc/GMT+5 per=key terms=,400 window=month
22714 midnight key=bob limit=a
22716 apply limit=a terms=5/s,400
25066 apply limit=a per=key terms=,1000 window=day
