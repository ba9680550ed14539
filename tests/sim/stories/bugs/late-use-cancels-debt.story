# A debt arises under a lowered quota. The ended window's bill still names the larger one.
# Fails with: but 100 remain, expected 75 to 96
0 cluster
6086 apply limit=b charge per=key terms=,400 window=month
13964 ask key=t-dan limit=b after=3000 every=300 times=8 used=3
16024 ask key=t-dan limit=b cost=133
17074 override key=t-dan limit=b terms=,100
17418 midnight limit=b
