# Requests without a stamp keep a healthy server busy. Then a balancer joins whose clock is behind.
0 cluster
2886 apply limit=a ceilings=5
4336 ask key=t-cat limit=a route=page@ann
22906 ask key=t-cat limit=a every=15 times=100
24420 ask key=t-cat limit=a route=search stamp=5000 times=100
