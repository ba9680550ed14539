# A quota that was spent moves to a zone where the next day has begun.
# Fails with: 1000 remain, expected 399 to 400
0 cluster
0 apply limit=a per=key window=day terms=,1000
500 ask limit=a key=ann cost=600
1000 apply limit=a per=key window=day terms=,1000 time_zone=Pacific/Kiritimati
