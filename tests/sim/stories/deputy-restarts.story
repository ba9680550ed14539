# A deputy that has restarted does not decide a repeated request again.
0 cluster nodes=5 regions=3
4016 apply limit=a per=key regional terms=,400 window=week
7662 ask key=t-cat limit=a cost=22 node=1
7682 crash node=4
