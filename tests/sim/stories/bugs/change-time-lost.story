# A node crashes before it logs the first window of a key's calendar, and that window ends. The crash must fall between
# two writes, so five keys try.
# Fails with: its use is 1, expected 0
0 cluster nodes=1 disk=20
0 apply limit=a per=key terms=,5000 window=week
1000 ask limit=a key=ann
2000 calendar limit=a key=ann start=2/
2012 crash for=3000
2500 midnight limit=a in=30
10000 usage limit=a
11000 ask limit=a key=bob
12000 calendar limit=a key=bob start=3/
12012 crash for=3000
12500 midnight limit=a in=30
20000 usage limit=a
21000 ask limit=a key=t-cat
22000 calendar limit=a key=t-cat start=4/
22012 crash for=3000
22500 midnight limit=a in=30
30000 usage limit=a
31000 ask limit=a key=t-dan
32000 calendar limit=a key=t-dan start=5/
32012 crash for=3000
32500 midnight limit=a in=30
40000 usage limit=a
41000 ask limit=a key=10.0.0.1
42000 calendar limit=a key=10.0.0.1 start=6/
42012 crash for=3000
42500 midnight limit=a in=30
50000 usage limit=a
