# Below version 10, a blocked key that moves to a blocked plan may stop refilling.
0 cluster version=9
670 apply limit=b per=key terms=10/s,100
1590 ask key=bob limit=b cost=10
1592 ask key=bob limit=b cost=10
2532 apply limit=b keys.bob=blocked per=key terms=10/s,100
2952 apply limit=b keys.bob=gold per=key plans.gold=blocked terms=10/s,100
3122 apply limit=b per=key terms=10/s,100
