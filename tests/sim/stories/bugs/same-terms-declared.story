# A key owes tokens after a lowering, and its limit changes again with the same terms.
# Fails with: 5.5 remain, expected 0 to 5
0 cluster
0 apply limit=a per=key terms=5/s,400
200 ask limit=a key=ann cost=133 every=300 times=2
1100 apply limit=a per=key terms=5/s,100
1250 ask limit=a key=ann times=8
2200 apply limit=a max_wait=500 per=key terms=5/s,100
