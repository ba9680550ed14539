# Replies are late while a leader stops.
# Fails with: 38 remain, expected 40 to 94
0 cluster
0 apply limit=a per=key terms=1/d,100
1000 weather for=200 late=500 delay=3000
1010 ask limit=a key=ann around cost=2 times=30 every=2
1100 stop leader=0
