# A waiting request tries again before the refund of its last try has come from another region.
0 cluster regions=2
0 apply limit=j max_wait=500 per=key terms=10/s,100
0 apply limit=b hold=500 in_flight=1 max_wait=500
500 ask key=t-dan limit=b
900 ask key=t-dan limit=b after=40 and=j around cost=22 node=2 times=4 wait=300
