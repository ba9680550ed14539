# A large cost under a low ceiling holds up no request once the server is healthy.
# at 37524 ms, a request for 1 of c/t-cat was told server_busy, but the server has been healthy for 15.149 s
0 cluster
8327 apply limit=c ceilings per=key terms=30/d,30
11875 ask key=bob limit=c every=150 node=2 times=70
13375 server cpu for=9000 node=2
16022 ask key=ann limit=c cost=25 node=2
23542 ask key=t-cat limit=b around times=100 with=c
25074 ask key=t-cat limit=b around every=150 times=100 with=c
