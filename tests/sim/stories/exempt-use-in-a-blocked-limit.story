# The bill of an exempt key names no quota, also in a blocked limit.
0 cluster
3974 apply limit=a keys.t-cat=,30 per=key terms=blocked window=day
4124 ask key=t-cat limit=a
4164 apply limit=a count_all keys.t-cat=exempt per=key terms=blocked window=day
4166 midnight key=t-cat limit=a
6366 ask key=t-cat limit=a
