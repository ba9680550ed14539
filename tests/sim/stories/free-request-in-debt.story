# A request of cost 0 passes a window that is in debt. Its record must still be readable.
0 cluster
0 apply limit=a per=key excess strict sliding terms=100/d,100
0 apply limit=b per=key terms=100/d,100
500 ask limit=a key=ann cost=1 used=150 after=40
1500 ask limit=a key=ann cost=0 with=b
2500 stop_all
