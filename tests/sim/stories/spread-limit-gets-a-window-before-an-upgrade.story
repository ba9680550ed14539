# The upgrade corrects the use that version 9 lists for a former spread limit.
0 cluster version=9
0 apply limit=a terms=100/m,100
3000 ask limit=a cost=7
4000 apply limit=a terms=,300 window=year
6000 upgrade
25000 usage limit=a
