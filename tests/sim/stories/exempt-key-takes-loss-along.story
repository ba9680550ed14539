# An exempt key that gets an override takes along what a crash cost its limit's unused keys.
0 cluster
0 apply limit=a keys.bob=gold per=key plans.gold=exempt terms=20/s,100
3800 crash leader=0
7950 apply limit=a keys.bob=gold per=key plans.gold=exempt terms=5/s,400
7992 override key=bob limit=a terms=100/d,100
