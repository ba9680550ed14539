# A busy slow key changes its terms.
# Fails with: 154.5 remain, expected 146
0 cluster
0 apply limit=a per=key terms=1/d,190
500 ask limit=a key=ann times=100
800 apply limit=a per=key terms=1/d,180
1100 apply limit=a per=key terms=1/d,170
