# A backup from just after a crash does not empty the slow keys of a limit with a fast plan.
0 cluster seed=1645 shards=2
14406 apply limit=a per=key plans.gold=20/s,100 terms=100/d,100
23566 pause
24616 backup
26902 restore
