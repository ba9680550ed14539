# A next plan survives a restore and begins by itself. A key that is forgotten keeps what it has spent.
# The first restore is refused, because the limit is protected.
0 cluster nodes=3
0 apply limit=a per=key protect terms=,100 window=month plans.gold=,1000 plans.free=,300 keys.bob=gold
1000 override limit=a key=ann terms=gold layer=plan import
1500 override limit=a key=ann terms=free layer=next for=12000
2000 ask key=ann limit=a cost=250
2000 ask key=bob limit=a cost=80
2500 delete limit=a
3000 backup
3500 restore
3700 apply limit=a per=key terms=,100 window=month plans.gold=,1000 plans.free=,300 keys.bob=gold
4000 restore
11000 ask key=ann limit=a cost=1
17000 ask key=ann limit=a cost=100
17500 forget limit=a key=bob
18000 ask key=bob limit=a cost=30
18500 ask key=bob limit=a cost=20
