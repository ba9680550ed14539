# A command that is refused as premature across a change of leader says that no leader commits.
0 cluster regions=2 rotate=6000 seed=714062
0 apply limit=a charge hold=2000 in_flight=2 per=key terms=100/d,100
500 clear key=10.0.0.1 limit=a node=2
3022 reset key=10.0.0.1 limit=a
3592 ask key=10.0.0.1 limit=a times=2
3594 explain key=10.0.0.1 limit=a
4064 explain key=10.0.0.1 limit=a
4066 ask key=10.0.0.1 limit=a
4086 ask key=10.0.0.1 limit=a
4486 crash for=5000 node=4
8064 clear key=10.0.0.1 limit=a
8066 ask key=10.0.0.1 limit=a
12792 crash leader=3
14224 usage limit=a
15294 override key=10.0.0.1 limit=a terms=10/s,100
17094 override key=10.0.0.1 limit=a terms=1000/d,1000
17094 override key=10.0.0.1 limit=a node=1 terms=100/d,100
17096 crash for=700 leader=4
23122 crash
