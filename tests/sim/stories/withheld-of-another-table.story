# A key without a record inherits what was withheld of a larger table.
0 cluster seed=560191
1800 apply limit=a per=key terms=1000/d,1000
2200 recover withhold=10
24688 apply limit=a per=key plans.free=1000/d,1000 range.10.0.0.0/8=100/d,100 terms=10/s,100
25724 apply limit=a terms=100/d,100
28498 reset key=ann limit=a
29948 apply limit=a per=key plans.free=100/d,100 prefix.a=free terms=10/s,100
