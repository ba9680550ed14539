# A reset also fills the in-memory bucket that an exempt key has left behind.
0 cluster
1700 apply limit=b per=key terms=10/s,90
1850 ask key=ann limit=b cost=90
2252 apply limit=b per=key prefix.a=exempt terms=10/s,90
3594 reset key=ann limit=b
4398 override key=ann limit=b terms=10/s,90
