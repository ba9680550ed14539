# An ordinary request costs more than is left of a limit that allows debt.
# Fails with: at most 32.5 were left
0 cluster
0 apply limit=a per=key terms=25/s,100 charge
500 ask limit=a key=ann cost=70 times=2 every=100
