# A slow disk is noticed anew after all disks were slow for a moment.
0 cluster
9660 slow_disk for=20000 leader=2
11918 weather disk=60
