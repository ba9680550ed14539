# A window ends while a key has credit, and quotas are buckets.
# Fails with: its previous use is 72, expected 49 to 51
0 cluster version=9
0 apply limit=a per=key window=day terms=,5000
500 ask limit=a key=ann times=80
800 midnight limit=a
