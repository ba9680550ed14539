# A shard deletes a limit before its leader's node hears of that. A copy would move the key to the limit's calendar.
0 cluster regions=3 seed=611010 shards=3
0 apply limit=b keys_start.ann=/Etc/GMT+5 per=key terms=,5000 window=day
0 apply limit=a terms=blocked
500 backup
1574 apply limit=a per=key terms=blocked
1744 apply limit=a terms=,1000 window=day
2202 apply limit=a node=4 per=key terms=,1000 window=month
2622 crash for=50
4978 apply limit=a node=2 per=key terms=,400 window=month
4978 delete limit=b node=1
4978 apply limit=b per=key terms=,5000 window=day
7438 ask key=ann limit=b cost=500
7838 midnight key=ann limit=b
