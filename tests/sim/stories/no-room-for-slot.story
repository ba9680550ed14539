# A refusal for lack of room tells the key's own terms.
0 cluster
22458 ask key=ann limit=b every=300 times=8
24310 apply limit=b in_flight=2 max_keys=1 per=key terms=,1000 window=day
25934 override key=10.0.0.1 limit=b terms=,400
26506 ask key=10.0.0.1 limit=b
