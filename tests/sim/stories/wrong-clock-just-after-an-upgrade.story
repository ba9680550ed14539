# A clock that jumps just after a rolling upgrade ends no window.
0 cluster nodes=5 rotate=2500 seed=737189 version=14
6892 upgrade
8166 apply limit=a terms=,5000 window=day
13368 ask key=5:t-eve limit=a
13488 wrong_clock days=1 leader=0
