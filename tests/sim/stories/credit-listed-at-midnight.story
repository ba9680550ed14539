# A listing that a window's end overtakes keeps the key's credit.
0 cluster seed=86 shards=2
11090 apply limit=a per=key terms=,1000 window=year
12160 credit key=bob limit=a add=150
18468 crash leader=3
18618 usage limit=a
18638 midnight limit=a
