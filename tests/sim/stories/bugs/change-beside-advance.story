# A key is blocked while other regions hold advances.
# Fails with: the key is blocked or exempt, or its limit is deleted
0 cluster regions=3
0 apply limit=a per=key regional terms=100/m,100
2000 ask limit=a key=ann around times=20 every=200
3500 override limit=a key=ann terms=blocked
