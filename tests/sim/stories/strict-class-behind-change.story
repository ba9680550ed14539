# A strict request keeps its class's reserve of the terms that decide it.
0 cluster disk=12 shards=3
1840 backup
2872 apply limit=b per=key priorities.low=500 strict terms=blocked
3274 apply limit=b per=key priorities.low=500 strict terms=10/s,100
3296 ask key=bob limit=b cost=75 low
