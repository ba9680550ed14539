# A key is paused after its shard was restored, while other shards are still being restored.
0 cluster
14788 apply limit=a max_pause=2000 terms=10/s,90
17102 backup
20890 restore
24352 ask key=t-cat limit=a pause=1500 peek
