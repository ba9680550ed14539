# A key reaches a threshold while notify_at is removed. It gets the notice when that returns.
0 cluster disk=12 shards=2
2300 apply limit=b notify per=key terms=,400 window=year
2452 midnight limit=b
2602 ask key=t-cat limit=b
3924 apply limit=b per=key terms=,400 window=year
3944 ask key=t-cat limit=b cost=400
13054 apply limit=b notify overage=200 per=key terms=,100 window=month
13854 ask key=t-cat limit=b
