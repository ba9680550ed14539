# Usage does not mix the windows of two calendars.
0 cluster
0 apply limit=a terms=,30 window=day
1874 ask key=ann limit=a
20152 apply limit=a terms=,100 window=year
20154 usage limit=a
