# A reset fills the bucket of an in-memory key, although its table has no room.
0 cluster
1240 apply limit=a per=key plans.free=5/s,400 terms=20/s,100
3344 crash leader=4
5166 ask key=bob limit=a
6066 ask key=10.0.0.1 limit=a
6518 apply limit=a max_keys=2 per=key plans.free=5/s,400 terms=20/s,100
6918 reset key=ann limit=a
