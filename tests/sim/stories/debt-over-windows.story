# A debt is paid by each window that passes, also if a leader sees several pass at once.
0 cluster
4652 apply limit=b charge terms=,400 window=month
10862 ask key=t-cat limit=b charge cost=800
19028 apply limit=a terms=,30 window=year
24764 midnight limit=a
