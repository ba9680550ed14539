# Requests that overlap a restore draw from what it brings.
0 cluster
5232 apply limit=a overage=200 terms=,30 window=day
8872 backup
15904 credit key=ann limit=a add=300
15904 restore
16344 credit key=ann limit=a add=300
16816 ask key=ann limit=a cost=22
16836 ask key=ann limit=a cost=22
26910 usage limit=a
