# Late settlements are charged under the quota of the ended window's bill, which has room for its debt.
0 cluster
6086 apply limit=b charge per=key terms=,400 window=month
13964 ask key=t-dan limit=b after=3000 every=300 times=8 used=3
16024 ask key=t-dan limit=b cost=133
17074 override key=t-dan limit=b terms=,100
17418 midnight limit=b
