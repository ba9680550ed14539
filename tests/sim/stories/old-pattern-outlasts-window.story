# At version 9, the record of a removed pattern outlasts a window.
0 cluster version=9
0 apply limit=b per=key prefix.t-=2/s,100 terms=100/m,100
500 ask key=t-dan limit=b cost=75
1300 apply limit=b per=key terms=,5000 window=week
3256 midnight limit=b in=600
3258 upgrade
