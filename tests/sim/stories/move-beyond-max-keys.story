# A known key moves into an in-memory table that is at max_keys. No other key loses tokens by that.
0 cluster rotate=6000 seed=689992
16438 apply limit=a per=key prefix.t-c=10/s,100 terms=1000/d,1000
19806 ask key=t-cat limit=a cost=100
23306 apply limit=a max_keys=1 per=key terms=10/s,100
23326 ask key=5:t-eve limit=a cost=75
24226 ask key=t-cat limit=a
