# A report only adds to the key's error, and its reply is late. Its copy must not be told that it is counted,
# although the owner still knows the reservation of the call's request.
0 cluster disk=12 one_owner shards=2
0 apply limit=j terms=,5000 window=month
0 apply limit=a keys.ann=gold per=key plans.gold=,5000 terms=,30 window=year
3818 explain key=t-dan limit=j
11698 ask key=10.0.0.1 limit=a peek
12266 ask key=10.0.0.1 limit=a node=2 times=8
12288 midnight limit=a
12298 ask key=10.0.0.1 limit=a after=600 and=j used=15
20768 ask key=ann limit=a
20770 ask key=bob limit=a
21192 weather delay=400 for=5000 late=150
24132 ask key=t-dan limit=a and=j patience=100 served=yes
