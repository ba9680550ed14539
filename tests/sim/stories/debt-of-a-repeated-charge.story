# A charge whose owner is lost is counted twice, and so is its debt.
0 cluster
7062 apply limit=b per=key terms=,400 window=week
9414 ask key=ann limit=b cost=133
9814 ask key=ann limit=b cost=133
13284 apply limit=b charge per=key terms=,400 window=week
14184 ask key=ann limit=b cost=40
14486 ask key=ann limit=b charge cost=133
14488 pause leader=4
20900 midnight limit=b
22220 midnight limit=b
