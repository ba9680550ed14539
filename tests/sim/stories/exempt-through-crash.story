# A key that was exempt since its limit lost its windows shares what a crash costs a rate.
0 cluster
20972 apply limit=b per=key terms=,100 window=month
29610 apply limit=b keys.ann=free per=key plans.free=exempt terms=10/s,100
29710 crash leader=2
31510 apply limit=b per=key terms=10/s,100
