# A settlement reports its excess also if only the key's pattern has a rate.
0 cluster
26708 apply limit=b in_flight=2 per=key plans.free=1000/d,1000 prefix.a=free
28128 ask key=ann limit=b after=0 used=6
