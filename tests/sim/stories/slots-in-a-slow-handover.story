# A disk hangs during a Handover. Slots that nobody frees end later by that time.
0 cluster rotate=2500 seed=672394
2590 apply limit=b hold=6000 in_flight=2 per=key terms=blocked window=day
9502 ask key=bob limit=b
22342 override key=bob limit=b terms=,400,3
24164 ask key=bob limit=a with=b
24314 ask key=bob limit=a with=b
24334 ask key=bob limit=a with=b
25434 hang_disk for=5000
