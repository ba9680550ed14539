# Refusals age towards no ban while all nodes are stopped.
0 cluster seed=564062 shards=2
0 apply limit=b ban=4 ban.within=1500 keys.bob=2/s,100 per=key terms=5/s,400
900 ask key=bob limit=b cost=800 node=4
920 stop_all for=50
2222 ask key=bob limit=b cost=133
2224 ask key=bob limit=b cost=40
2624 ask key=bob limit=b cost=300
2646 ask key=bob limit=b cost=40 times=2
