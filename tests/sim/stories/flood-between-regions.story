# Every request of a flood is decided, although its owner is in another region.
0 cluster regions=3
0 apply limit=throttle per=key terms=11/s,100
19484 ask key=t-cat limit=throttle cost=10 obey times=100
