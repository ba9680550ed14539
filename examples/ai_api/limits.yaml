limits:
  # For each organisation. Without a plan, it gets the free tier.
  - {name: requests, per: key, rate: 60/m, window: sliding, plans: {pro: {rate: 600/m}}}
  - {name: tokens, per: key, rate: 20000/m, window: sliding, plans: {pro: {rate: 200000/m}}}
  - {name: bill, per: key, window: month, burst: 1000000, plans: {pro: {burst: 50000000}}}
  # For each API key.
  - name: key-tokens
    per: key
    rate: 150000/m
    window: sliding
    plans: {sandbox: {rate: 5000/m}}
    match: [{prefix: test-, plan: sandbox}]
  # For all workers together. The provider allows 1,000 requests and 600,000 tokens a minute.
  - {name: provider-requests, rate: 1000/61s, window: sliding, queue: {max_wait: 3m}, max_pause: 1m}
  - {name: provider-tokens, rate: 600000/61s, window: sliding, queue: {max_wait: 3m}}
