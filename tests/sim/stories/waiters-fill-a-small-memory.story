# With --memory-max, a queue can be full without `max_waiting`.
0 cluster memory_max=30000
0 apply limit=a in_flight=2 max_wait=3000
23528 ask key=t-dan limit=a times=30 wait=2500
