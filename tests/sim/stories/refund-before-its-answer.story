# A request comes between a refund that fills the bucket and its confirmation.
0 cluster seed=606138 shards=3
0 apply limit=b per=key terms=50/s,200
0 apply limit=a terms=,100 window=day
500 ask key=10.0.0.1 limit=b after=0 settle_at=2 used=0
502 ask key=10.0.0.1 limit=b times=30
