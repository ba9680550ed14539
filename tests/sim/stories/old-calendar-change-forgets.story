# At version 5, a new calendar cancels what a lowered quota hides.
0 cluster version=5
520 apply limit=a per=key terms=,1000 window=month
2270 ask key=t-cat limit=a cost=100 times=30
2730 apply limit=a per=key terms=,100 window=year
4030 apply limit=a per=key terms=,5000 window=year
