# A call with an estimate of 0 stays in its window when its key gets another calendar.
0 cluster seed=766165
25574 apply limit=a per=key terms=,5000 window=month
26874 ask key=5:t-eve limit=a after=3000 cost=0 used=1
28174 calendar key=5:t-eve limit=a start=/Etc/GMT-14
28324 midnight key=5:t-eve limit=a
