# At version 5, a change gives a nearly empty key its chunk again.
0 cluster version=5
4152 apply limit=b per=key terms=5/s,400
4552 ask key=ann limit=b cost=300
4574 apply limit=b per=key terms=5/s,60
5374 ask key=ann limit=b cost=3
5774 apply limit=b per=key shadow terms=5/s,60
