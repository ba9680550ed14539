# A request is called off two windows after it was charged. That lowers no other window's bill.
0 cluster nodes=5 rotate=2500 seed=638680 shards=2
4376 apply limit=b strict terms=,30 window=day
4526 ask key=t-cat limit=b node=4
4528 cut for=5000 leader=3
7556 midnight limit=b
9906 ask key=t-cat limit=b
10812 midnight limit=b
