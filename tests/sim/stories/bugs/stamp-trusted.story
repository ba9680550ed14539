# The balancer's clock is five seconds behind that of a healthy server.
# Fails with: the server has always been healthy
0 cluster outcomes
0 apply limit=a terms=50/s,200 ceilings
500 ask limit=a node=0 times=40 every=50 route=page stamp=5000
