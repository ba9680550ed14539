# Use is listed for a week in a time zone.
# Fails with: its use is 0, expected 1
0 cluster
0 apply limit=a terms=,100 time_zone=Etc/GMT-9 window=week
1000 ask limit=a
