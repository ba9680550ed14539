# A key that was forgotten is listed by its hash.
0 cluster
0 apply limit=a per=key terms=,5000 window=month
26086 ask key=ann limit=a
26098 forget key=ann limit=a
