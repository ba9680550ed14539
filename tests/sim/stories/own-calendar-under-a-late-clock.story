# A key gets a calendar of its own while the leader's clock is before the window's end.
0 cluster
3174 apply limit=a per=key starts_on=31 terms=,400 window=month
4716 midnight key=ann limit=a in=600
5416 skew by=-500 leader=3
5436 ask key=ann limit=a
5456 calendar key=ann limit=a start=31/
