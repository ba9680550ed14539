# A reset overtakes a proxy's check that a lost leader has counted. The next leader tells the present level.
0 cluster nodes=5 one_owner rotate=2500 shards=2
0 apply limit=j terms=,1000 window=month
0 apply limit=a per=key terms=,100 window=day
522 override key=t-cat limit=a terms=blocked
1984 crash for=5000 leader=3
4186 override key=t-cat limit=a terms=,30
4986 ask key=t-cat limit=a proxy
4988 reset key=t-cat limit=a
4988 crash leader=4
