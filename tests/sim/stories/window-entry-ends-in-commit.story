# An entry ends between a decision and its commit. The times in the answer fit its `remaining`.
0 cluster disk=12
0 apply limit=a strict sliding terms=30/2s,30
500 ask limit=a every=400 times=40
