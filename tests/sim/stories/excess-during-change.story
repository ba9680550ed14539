# An excess is billed once, also if its node has not heard yet that the limit charges no more.
0 cluster
0 apply limit=a charge per=key terms=,30 window=week
3360 apply limit=a per=key terms=,30 window=week
3362 ask key=t-dan limit=a after=0 used=6
