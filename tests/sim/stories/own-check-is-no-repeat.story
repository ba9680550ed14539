# A lost leader has billed a proxy's check. Its copy meets a pause at the next leader.
0 cluster
0 apply limit=a max_pause=2000 terms=,30 window=year
3120 ask key=bob limit=a proxy
3122 pause leader=2
3224 ask key=bob limit=a pause=300
