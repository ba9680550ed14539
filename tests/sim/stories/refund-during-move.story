# A refund is not lost while its key moves to another table.
0 cluster shards=2
0 apply limit=a per=key terms=,1000 window=month
5738 ask key=t-dan limit=a after=40 times=100 used=0
5778 apply limit=a per=key prefix.t-=,5000 terms=,100 window=month
