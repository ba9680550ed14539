# The limits of partner.py, for a quota of 600 requests and 600,000 tokens a minute.
limits:
  - {name: partner-requests, rate: 600/62s, window: sliding, queue: {max_wait: 2m}, max_pause: 1m}
  - {name: partner-tokens, rate: 530000/m, burst: 15000, queue: {max_wait: 2m}, spread: false}
