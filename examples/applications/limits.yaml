# The limits of the programs in this folder: brigade limit apply limits.yaml
limits:
  - {name: address, per: key, rate: 600/m}
  - {name: user, per: key, rate: 100/m}
  - {name: export, per: key, rate: 2/h}
  - {name: requests, per: key, rate: 2/h, burst: 1}
  - {name: words, per: key, window: month, burst: 10000}
  - {name: tokens, per: key, rate: 1000/h, burst: 1000}
  - {name: login, per: key, rate: 1/15m, burst: 5, mode: strict, client_reset: true}
