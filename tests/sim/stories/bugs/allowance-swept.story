# Keys of CL.THROTTLE spend so little that the log has no record of any when it sweeps.
# Fails with: the nodes could spend 200 of throttle
0 cluster
0 apply limit=throttle per=key terms=600/m,200
500 ask limit=throttle key=bob times=30 every=300
560 ask limit=throttle key=t-cat times=30 every=300
620 ask limit=throttle key=t-dan times=30 every=300
680 ask limit=throttle key=10.0.0.1 times=30 every=300
740 ask limit=throttle key=5:t-eve times=30 every=300
