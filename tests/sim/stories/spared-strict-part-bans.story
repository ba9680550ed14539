# Both limits of a joint request refuse it, and the strict one counts that towards a ban.
0 cluster one_owner
0 apply limit=j ban=1 per=key strict terms=10/s,100
4766 apply limit=a per=key terms=100/d,100
6066 ask key=t-cat limit=a and=j cost=75
6510 ask key=t-cat limit=a and=j cost=33
