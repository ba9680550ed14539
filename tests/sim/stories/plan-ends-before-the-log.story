# A strict request that waits for the log while its key's plan and window end is not billed under that plan.
0 cluster
16710 apply limit=b per=key plans.free=,400 terms=,5000 window=year
18152 override key=5:t-eve limit=b for=2500 layer=next terms=free
18184 ask key=5:t-eve limit=b every=2 times=100
18224 apply limit=b per=key plans.free=,400 strict terms=,5000 window=year
18374 midnight key=5:t-eve limit=b in=0
