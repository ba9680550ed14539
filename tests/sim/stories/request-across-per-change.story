# A request from before a change of `per` leaves no record that makes replicas differ.
0 cluster
2184 apply limit=b terms=1000/d,1000
14440 ask key=ann limit=b
14460 apply limit=b per=key terms=10/s,30
14462 apply limit=b per=key strict terms=10/s,30
14462 ask key=t-cat limit=b
20236 stop
