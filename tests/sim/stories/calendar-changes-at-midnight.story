# A window that begins while a change of calendar is on its way to the log refills the quota.
0 cluster disk=12 nodes=3 rotate=2500 seed=592 shards=3
0 apply limit=a max_wait=3000 per=key plans.free=,400 plans.gold=,5000 terms=,5000 window=month
500 ask key=t-cat limit=a cost=3750 node=3 wait=300
500 ask key=t-cat limit=a cost=500 every=300 node=0 obey times=4 wait=2500
900 midnight limit=a in=600 node=1
902 lists limit=a node=2
922 ask key=t-cat limit=a cost=0 every=2 node=1 times=100
962 apply limit=a charge max_wait=3000 node=4 per=key plans.free=,400 plans.gold=,5000 terms=,5000 window=month
982 hang_disk for=5000 leader=4
1882 ask key=t-cat limit=a cost=1 node=3
2032 ask key=ann limit=a around cost=1666 every=300 node=3 obey times=2
2182 ask key=10.0.0.1 limit=a cost=500 node=1 obey
2202 apply limit=a charge max_wait=3000 node=4 per=key plans.free=,400 plans.gold=,5000 terms=,5000 window=day
2602 midnight limit=a in=600 node=2
3502 ask key=10.0.0.1 limit=a around charge cost=15000 every=300 node=1 times=4
3504 ask key=10.0.0.1 limit=a cost=3750 every=0 node=3 obey times=2 wait=2500
4404 ask key=10.0.0.1 limit=a cost=3750 node=0 obey
5724 cut for=50 from=2 node=1
6124 usage limit=a node=4
6124 ask key=10.0.0.1 limit=a cost=1 every=15 node=1 times=100
6164 apply limit=a max_wait=3000 node=4 per=key plans.free=,400 plans.gold=,5000 terms=,5000 window=day
6566 hang_disk for=5000 leader=0
6716 apply limit=a charge max_wait=500 node=2 per=key plans.gold=,30 terms=,1000 window=week
7116 apply limit=a charge max_wait=501 node=1 per=key plans.gold=,30 terms=,1000 window=week
7516 ask key=t-cat limit=a cost=0 every=2 node=2 times=30
7558 apply limit=a charge keys.ann=,100 max_wait=501 node=3 per=key plans.gold=,30 terms=,1000 window=week
7958 midnight limit=a in=0 node=2
8110 ask key=t-cat limit=a charge cost=333 node=3 wait=300
8112 cut for=1500 from=0 node=4
8512 ask key=t-cat limit=a cost=3000 every=0 node=4 times=2
8514 ask key=ann limit=a charge cost=100 every=15 node=0 times=30
8554 apply limit=a charge keys.ann=,100 max_wait=500 node=3 per=key plans.gold=,30 terms=,1000 window=week
9454 ask key=ann limit=a charge cost=3 every=150 node=3 times=100
9854 ask key=ann limit=a cost=2000 node=0 wait=2500
10756 ask key=ann limit=a around charge cost=333 every=0 node=1 obey times=2
10906 apply limit=a charge keys.ann=,100 max_wait=500 node=3 per=key plans.gold=,400 terms=,1000 window=week
11806 ask key=ann limit=a charge cost=333 node=4
11806 ask key=t-cat limit=a cost=3 every=30 node=1 obey times=8 wait=2500
11826 midnight limit=a in=30 node=1
11826 usage limit=a node=3
11978 ask key=t-cat limit=a cost=1 node=1 wait=2500
12878 midnight limit=a in=30 node=1
13278 ask key=t-cat limit=a cost=2000 node=2
13678 ask key=t-cat limit=a cost=0 every=300 node=1 times=4 wait=300
13678 ask key=t-dan limit=a cost=750 node=1
13828 ask key=t-dan limit=a cost=100 every=15 node=4 times=30 wait=300
13868 midnight limit=a in=600 node=1
14018 midnight limit=a in=600 node=1
14918 ask key=t-dan limit=a around cost=100 every=30 node=2 times=2
14938 ask key=t-dan limit=a around charge cost=3 every=2 node=4 times=30 wait=300
14978 ask key=t-dan limit=a charge cost=3 every=0 node=4 times=8
15128 apply limit=a charge keys.ann=,100 max_wait=500 node=0 per=key plans.gold=,400 terms=,1000 window=week
15148 ask key=t-dan limit=a charge cost=333 node=3
15298 hang_disk for=1500 node=1
15448 ask key=t-dan limit=a cost=750 node=3 obey
15598 ask key=t-dan limit=a around cost=1 every=2 node=0 times=30
16498 apply limit=a charge keys.ann=,100 max_wait=500 node=1 per=key plans.gold=,400 terms=,100 window=week
16498 ask key=t-dan limit=a cost=33 every=0 node=2 times=4
17398 ask key=t-cat limit=a cost=10 every=150 node=1 times=100 wait=2500
17440 explain key=t-cat limit=a node=3
17460 ask key=t-cat limit=a around charge cost=10 every=30 node=4 obey times=4
17480 ask key=ann limit=a cost=33 node=4 obey peek
18380 explain key=bob limit=a node=2
18382 apply limit=a keys.t-cat=,1000 max_wait=3000 node=2 per=key plans.free=exempt terms=,1000 window=week
18384 ask key=bob limit=a around cost=333 every=0 node=3 times=4
18534 ask key=bob limit=a cost=750 node=1 wait=2500
19434 midnight limit=a in=30 node=1
20334 ask key=bob limit=a cost=100 every=0 node=2 times=8
20484 ask key=t-cat limit=a cost=750 node=2
20484 ask key=ann limit=a cost=3 node=4
20634 ask key=t-cat limit=a cost=100 node=0 wait=2500
20654 apply limit=a keys.t-cat=,1000 max_wait=3000 node=0 per=key plans.free=exempt plans.gold=,5000 terms=,400 window=week
21554 ask key=t-dan limit=a cost=133 node=4 wait=300
21556 ask key=5:t-eve limit=a cost=3 node=4
21576 cut for=50 leader=1
21876 apply limit=a keys.t-cat=,1000 max_wait=3000 node=3 per=key plans.free=exempt plans.gold=,5000 terms=,30 window=week
22776 ask key=ann limit=a around cost=3 every=2 node=1 times=100
22816 apply limit=a keys.t-cat=gold max_wait=500 node=3 per=key plans.free=exempt plans.gold=,5000 terms=,30 window=week
23716 ask key=ann limit=a cost=3 node=3
23866 midnight limit=a in=600 node=4
24766 ask key=ann limit=a cost=22 node=3
24786 ask key=ann limit=a cost=1 node=3
24936 ask key=10.0.0.1 limit=a around cost=3 every=2 node=2 times=30
24956 ask key=10.0.0.1 limit=a around cost=1 every=2 node=4 obey times=30
24956 ask key=10.0.0.1 limit=a cost=22 node=3
24976 cut for=5000 from=1 leader=4
25876 ask key=t-cat limit=a cost=3 every=15 node=4 times=100
25916 apply limit=a keys.ann=gold keys.t-cat=free max_wait=500 node=1 per=key plans.free=exempt plans.gold=,5000 terms=,5000 window=week
26066 ask key=ann limit=a cost=10000 node=0
26086 apply limit=a keys.ann=gold keys.t-cat=free max_wait=500 max_waiting=2 node=1 per=key plans.free=exempt plans.gold=,5000 terms=,5000 window=week
26986 usage limit=a node=3
27136 ask key=t-cat limit=a cost=3 node=2 peek
27538 explain key=ann limit=a node=1
27938 apply limit=a keys.ann=gold keys.t-cat=free max_wait=500 max_waiting=2 node=3 per=key plans.free=exempt plans.gold=,5000 terms=,5000 window=day
28838 ask key=5:t-eve limit=a cost=3750 node=1 wait=2500
29238 ask key=5:t-eve limit=a cost=15000 node=3
29388 apply limit=a keys.ann=gold keys.bob=free keys.t-cat=free max_wait=500 max_waiting=2 node=0 per=key plans.free=exempt plans.gold=,5000 terms=,5000 window=day
29388 ask key=bob limit=a cost=500 node=1
29538 midnight limit=a in=600 node=3
