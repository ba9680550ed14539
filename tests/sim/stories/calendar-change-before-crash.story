# A leader crashes before it logs the first window of a key's calendar, and that window ends during the election.
0 cluster rotate=6000 seed=592836 shards=2
22866 apply limit=a per=key terms=,5000 window=week
23056 ask key=t-cat limit=a
23456 calendar key=t-cat limit=a start=4/
23458 crash
24358 midnight limit=a in=30
