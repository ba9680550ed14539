# A clock that jumped within a second of an upgrade ended a window: its node had not yet asked the others.
0 cluster nodes=5 rotate=2500 seed=737189 version=5
6892 upgrade
8166 apply limit=a terms=,5000 window=day
13368 ask key=5:t-eve limit=a
13488 wrong_clock days=1 leader=0
