# A key becomes exempt while its call runs. The log still settles the call.
0 cluster
2376 apply limit=a per=key sliding strict terms=100/m,100
6420 ask key=t-cat limit=a after=600 used=0
6422 override key=t-cat limit=a terms=exempt
