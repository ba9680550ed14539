# A request that was counted in shadow is sent again with its id.
0 cluster rotate=6000 seed=628007 spare
0 apply limit=a count_all priorities.low=500 shadow strict terms=,1000 window=month
4906 ask key=t-dan limit=a times=2
4906 ask key=t-dan limit=a cost=750
8902 crash for=50
9452 ask key=t-dan limit=a id=once low
