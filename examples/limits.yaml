# The limits of the examples in this folder: brigade limit apply limits.yaml
limits:
  - {name: free, per: key, rate: 2/h}
  - {name: pro, per: key, rate: 5/h}
  - {name: sockets, per: key, in_flight: 2}
  - {name: messages, per: key, rate: 3/h}
  - {name: visitors, per: key, rate: 2/h}
