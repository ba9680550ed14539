# A key is reset after a recovery has emptied its table.
# Fails with: at least 100 were left
0 cluster
0 apply limit=a per=key terms=1/d,100
2000 recover withhold=100
15000 reset limit=a key=ann
16000 crowd limit=a keys=50
25000 ask limit=a key=ann
