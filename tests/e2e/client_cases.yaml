# The cases that every client package must pass. The tests that import client_cases.py run them against real nodes.

# One call with a new key meets a fault of faulty_relay.py, or is cancelled while its answer is late. It costs 100 of 1,000 tokens.
# `with` has more arguments of the call, and `answer` what it must return, by default no decision.
# With `fallback`, the client prefers one node, and has the others as its fallback. `undecided` is the client's option.
# `settle` is the real cost, which the caller tells after the fault has passed.
# `left` names the limits that it asks, and the tokens that each must have in the end. "" stands for a throttle.
faults:
  # A request that may have arrived is not sent again.
  - {fault: lost, left: {once-slow: 900}}
  - {fault: lost, left: {once-quota: 900}}
  - {fault: lost, left: {once-strict: 900}}
  - {fault: lost, left: {"": 900}}
  - {fault: uncertain, left: {once-slow: 900}}
  - {fault: uncertain, left: {once-quota: 900}}
  - {fault: uncertain, left: {once-strict: 900}}
  - {fault: uncertain, left: {"": 900}}
  - {fault: uncertain, with: {charge: true}, left: {once-charged: 900}}
  - {fault: late, left: {once-strict: 900}}
  - {fault: late, left: {"": 900}}
  - {fault: stalled, left: {once-quota: 900}}
  - {fault: lost, fallback: true, left: {once-strict: 900}}
  # Another node may know the limit.
  - {fault: behind, answer: {decided: true, remaining: 900}, left: {once-bill: 900}}
  - {fault: behind, fallback: true, answer: {decided: true}, left: {once-bill: 900, once-quota: 900}}
  # With an id it fails over.
  - {fault: lost, fallback: true, with: {id: order 3}, answer: {decided: true, remaining: 900}, left: {once-strict: 900}}
  - {fault: lost, with: {id: order 1}, answer: {decided: true, remaining: 900}, left: {once-strict: 900}}
  - {fault: uncertain, with: {id: order 2}, answer: {decided: true, remaining: 900}, left: {once-strict: 900}}
  - {fault: lost, with: {id: order 4}, answer: {decided: true, repeated: true}, left: {once-bill: 900}}
  - {fault: late, with: {id: order 5, reserve: true}, settle: 30, answer: {admitted: true}, left: {once-bill: 970}}
  # An undecided call is admitted, and is billed once, wherever its request got to.
  - {fault: late, left: {once-bill: 900}}
  - {fault: stalled, left: {once-bill: 900}}
  - {fault: lost, left: {once-bill: 900}}
  - {fault: uncertain, left: {once-bill: 900}}
  - {fault: dropped, left: {once-bill: 900}}
  - {fault: dropped, undecided: admit, left: {once-slow: 1000, once-bill: 900}}
  - {fault: unavailable, left: {once-bill: 900, once-quota: 900}}
  - {fault: dropped, with: {charge: true}, left: {once-bill: 900}}
  - {fault: dropped, undecided: refuse, with: {charge: true}, left: {once-bill: 900}}
  # It counts with the cost that is settled, or else with its estimate.
  - {fault: late, with: {reserve: true}, settle: 30, left: {once-slots: 970, once-bill: 970}}
  - {fault: late, with: {reserve: true}, left: {once-quota: 900}}
  - {fault: late, left: {once-slots: 900}}
  - {fault: stalled, left: {once-slots: 900}}
  - {fault: late, with: {reserve: true}, settle: 30, left: {once-bill: 970}}
  - {fault: late, with: {reserve: true}, settle: 30, left: {once-quota: 970}}
  - {fault: lost, with: {reserve: true}, settle: 30, left: {once-bill: 970}}
  - {fault: lost, with: {reserve: true}, settle: 130, left: {once-bill: 870}}
  - {fault: dropped, with: {reserve: true}, settle: 30, left: {once-bill: 970}}
  - {fault: unavailable, with: {reserve: true}, settle: 30, left: {once-quota: 970}}
  - {fault: dropped, settle: 30, left: {once-bill: 900}}
  - {fault: lost, settle: 30, left: {once-bill: 900}}
  # A call that is not served does not count.
  - {fault: late, undecided: refuse, left: {once-bill: 1000}}
  - {fault: stalled, undecided: refuse, left: {once-bill: 1000}}
  - {fault: lost, undecided: refuse, left: {once-bill: 1000}}
  - {fault: uncertain, undecided: refuse, with: {reserve: true}, left: {once-bill: 1000}}
  - {fault: late, undecided: refuse, with: {reserve: true}, left: {once-quota: 1000}}
  - {fault: cancelled, answer: {cancelled: true}, left: {once-bill: 1000}}
  # A slot or reservation that nobody heard of is given back.
  - {fault: late, undecided: refuse, left: {once-slots: 1000}}
  - {fault: stalled, undecided: refuse, left: {once-slots: 1000}}
  - {fault: lost, left: {once-slots: 1000}}
  - {fault: late, undecided: refuse, left: {once-slots: 1000, once-strict: 900}}
  - {fault: lost, left: {once-slots: 1000, once-strict: 900}}
  - {fault: cancelled, answer: {cancelled: true}, left: {once-slots: 1000}}
  - {fault: cancelled, with: {reserve: true}, answer: {cancelled: true}, left: {once-quota: 1000}}

# One call with `wait_ms` and a new key meets a fault, and must be admitted by a node all the same. It costs 100 of 1,000 tokens.
# `outage`: every connection is closed for a while. `unavailable` passes after a while, too.
# With `slow_reports`, the report of the lost request arrives only after the next request was answered. The other fields are as above.
waits:
  - {fault: dropped, left: {wait-rate: 900}}
  - {fault: dropped, left: {wait-quota: 900}}
  - {fault: crash, left: {wait-bill: 900, wait-quota: 900}}
  - {fault: crash, fallback: true, left: {wait-bill: 900}}
  - {fault: outage, undecided: admit, left: {wait-bill: 900, wait-quota: 900}}
  - {fault: unavailable, undecided: refuse, left: {wait-quota: 900}}
  # A rate may be charged twice, but a quota bills once, and no slot stays behind.
  - {fault: lost, left: {wait-rate: 800}}
  - {fault: lost, undecided: admit, left: {wait-bill: 900}}
  - {fault: lost, with: {id: order 6}, left: {wait-bill: 900}}
  - {fault: lost, with: {reserve: true}, settle: 30, left: {wait-bill: 970}}
  - {fault: lost, left: {wait-quota: 900}}
  - {fault: lost, with: {reserve: true}, settle: 30, left: {wait-quota: 970}}
  - {fault: lost, scope: true, left: {wait-slot-quota: 900}}
  - {fault: uncertain, left: {wait-bill: 900, wait-quota: 900}}
  - {fault: uncertain, left: {wait-rate: 800, wait-bill: 900}}
  - {fault: lost, scope: true, left: {wait-bill: 900}}
  - {fault: lost, scope: true, left: {wait-slots: 900}}
  # It is not refused for tokens that its lost request still holds.
  - {fault: lost, with: {cost: 600}, slow_reports: true, left: {wait-bill: 400}}
  # It leaves a node that answers nothing, whatever that does when it wakes.
  - {fault: frozen, undecided: admit, left: {wait-bill: 900, wait-quota: 900}}
  - {fault: frozen, local_rates: {wait-bill: 1000/s}, left: {wait-bill: 900}}  # the others still decide
  - {fault: frozen late, scope: true, left: {wait-slots: 900}}

# No node answers. The client's options come first, and then its calls in order, each with what it must return.
outages:
  a call's own undecided wins:
    - {undecided: refuse}
    - [{limit: api, undecided: admit}, {admitted: true, source: none}]
    - [{parts: [{limit: api}], undecided: admit}, {admitted: true}]
    - [{limit: api}, {admitted: false}]
  a call that fails closed gets no local rate:
    - {local_rates: {api: 1/d}}
    - [{limit: api, undecided: refuse}, {admitted: false, source: none}]
    - [{parts: [{limit: api}], undecided: refuse, wait_ms: 50}, {admitted: false}]
    - [{limit: api, undecided: admit}, {admitted: true, source: client}]
    - [{limit: api, undecided: admit}, {admitted: false, source: client}]
  each key has a local rate:
    - {local_rates: {api: 3/d}}
    - [{limit: api, key: ann, cost: 2}, {admitted: true, source: client, remaining: 1}]
    - [{limit: api, key: ann, cost: 2}, {admitted: false, source: client, remaining: 1, reason: empty}]
    - [{limit: api, key: ann, wait_ms: 50}, {admitted: true, source: client, remaining: 0}]
    - [{limit: api, key: ann, cost: 0}, {admitted: true, source: client}]
    - [{limit: api, key: ann, charge: true}, {source: none}]
    - [{limit: api, key: ann, cost: 0}, {admitted: false, remaining: 0, reason: empty, retry_after_ms: 5000}]  # it is in debt
    - [{limit: api, key: bob, cost: 4}, {admitted: false, reason: too_costly, retry_after_ms: -2}]
    - [{limit: api, key: bob}, {admitted: true, remaining: 2}]
    - [{limit: other, key: ann}, {admitted: true, source: none}]
  all local rates admit, or none is charged:
    - {local_rates: {api: 2/d, export: 0.5/d}}
    - [{parts: [{limit: api}, {limit: export}, {limit: other}]}, {admitted: true}]
    - [{parts: [{limit: api}, {limit: export}]}, {admitted: false, refused_by: export, reason: empty}]
    - [{limit: api}, {admitted: true, remaining: 0}]
  a client that fails closed admits only by local rates:
    - {undecided: refuse, local_rates: {api: 1/d}}
    - [{parts: [{limit: api}, {limit: other}]}, {admitted: false, retry_after_ms: -1}]
    - [{limit: api}, {admitted: true, source: client}]

# With local rates of 100 %, a key makes 30 calls in an outage, of which so many have `passed`. The limits are in test_outages.py.
# An admitted call reserves `cost` and is settled with `settle`, or is followed by a `charge`.
real costs in an outage:
  - {limit: tokens, cost: 4096, settle: 100, passed: 30}
  - {limit: tokens, cost: 100, settle: 9000, passed: 3}
  - {limit: tokens, cost: 0, charge: 9000, passed: 3}
  - {limit: lenient, cost: 100, settle: 9000, passed: 30}
  - {limit: window, cost: 4096, settle: 100, passed: 30}
  - {limit: window, cost: 100, settle: 9000, passed: 3}
  - {limit: credit, cost: 1, passed: 22}
  - {limit: members, cost: 1, passed: 10}

# A local rate, its burst, and the seconds in which that refills.
local rates:
  - [600/min, 600, 60]
  - [100 per minute, 100, 60]
  - [5k per hour, 5000, 3600]
  - [5 every 15 minutes, 5, 900]
  - [1.5k / day, 1500, 86400]
  - [7/week, 7, 604800]
  - [2/90sec, 2, 90]
  - [2/90000ms, 2, 90]

wrong local rates: ["", "100", 0/s, -1/s, 1/0s, 1/month, many/s, 1/s/s, 0%, "%"]

# A client asks three nodes with a token. The first node has an older users file. `others` says what is in place of the other two.
# It gets a decision, none, or an error with this code.
outdated users:
  - {user: unknown to the first, answer: decided}
  - {user: with other limits at the first, answer: decided}
  - {user: with other keys at the first, answer: decided}
  - {user: that only reads at the first, answer: decided}
  - {user: null, answer: decided} # only the others admit anonymous clients
  - {user: unknown to the first, others: [dead, live], answer: decided}
  - {user: unknown to the first, others: [silent, silent], answer: undecided}
  - {user: unknown to the first, others: [dead, dead], answer: WRONGPASS}
  - {user: unknown to all, answer: WRONGPASS}
  - {user: unknown to all, others: [dead, live], answer: WRONGPASS}
  - {user: unknown to the first, with: {key: "us:1"}, answer: NOPERM}
  - {user: unknown to the first, with: {limit: nosuch}, answer: ERR}
  - {user: unknown to the first, with: {limit: nosuch, wait_ms: 600000}, answer: ERR}

# Pauses of one new key, in this order, with a `max_pause` of an hour: the minutes asked for, and for which it is then paused.
pauses: [[10, 10], [5, 10], [20, 20], [600, 60]]

# Pauses that are the caller's mistake, and a part of their message.
wrong pauses:
  - [{limit: nosuch}, no such limit]
  - [{limit: pause-keys}, KEY]
  - [{limit: pause-whole, key: any}, KEY]
  - [{limit: pause-never}, max_pause]

# A visit to a shop of billing_shops/, whose middleware reserves 100 of one quota, and takes 1 of another.
# `billed` is what the first must count, and `fixed` the second, by default 1. The acquire may meet a `fault`, and a visitor who `leaves` hangs up after the first byte.
visits:
  - {path: "/answer?status=200&used=30", billed: 30}
  - {path: "/answer?status=200", billed: 100}
  - {path: "/answer?status=500", billed: 0, fixed: 0}
  - {path: "/answer?status=503&used=30", billed: 30, fixed: 0}
  - {path: "/answer?status=422&used=30", billed: 30}
  - {path: "/answer?status=422", billed: 0}
  - {path: "/answer?status=307", billed: 0}
  - {path: /nosuch, billed: 0}
  - {path: /stream, leaves: true, billed: 30}
  - {path: /failing-stream, billed: 30}
  - {path: "/answer?status=200&used=30", fault: late, billed: 30}
  - {path: "/answer?status=200&used=30", fault: lost, billed: 30}
  - {path: "/answer?status=200&used=30", fault: dropped, billed: 30}
  - {path: "/answer?status=200&used=30", fault: rejected, billed: 30}
  - {path: /nosuch, fault: lost, billed: 0}
  - {path: "/answer?status=500", fault: lost, billed: 0, fixed: 0}
  - {path: /stream, leaves: true, fault: late, billed: 30}

# A visit to a shop with a limit that wants reports. Its node must get one of these `outcomes`, once. A ceiling gets `first_byte` instead.
endings:
  - {path: "/answer?status=200", outcomes: [ok]}
  - {path: "/answer?status=503", outcomes: [overload]}
  - {path: "/answer?status=500", outcomes: [ignore]}
  - {path: /nosuch, outcomes: [ignore]}
  - {path: /stream, leaves: true, outcomes: [left], first_byte: [ok]}
  - {path: /failing-stream, outcomes: [ignore, left], first_byte: [ok]}
  - {path: "/chosen/any?status=503&header=Brigade-Reason&value=server_busy", outcomes: [ignore]}
  - {path: "/answer?status=200", fault: late, outcomes: [ignore]}

# A visit to a shop whose node refuses with `server_busy`, and the body of its 503.
busy visits:
  - {method: GET, headers: {X-Api-Key: ann}, body: "server busy\n"}
  - {method: GET, headers: {X-Api-Key: ann, X-Own-Refusal: "1"}, body: own server_busy}
  - {method: OPTIONS, headers: {X-Api-Key: ann, Origin: "https://app.example", Access-Control-Request-Method: GET}, body: "server busy\n"}

# With `skip: [/health, /static/**]`: a path, and the shops that must skip it. No shop may skip one that it routes elsewhere.
skips:
  /health: all
  /health?a=1: all
  /static: all
  /static/a/b: all
  /static/a%2Fb: all
  /health/: [express]
  /HEALTH: [express]
  /%68ealth: [fastapi, flask, django, django-asgi, fastify]
  /healthy: []
  /statics: []
  /static%2Fa: []
  /%73tatic/a: []
  /static/../answer?status=200: []
  /static/%2e%2e/answer?status=200: []

# Each limit of a shop has a `skip` of its own: `used` skips guests, `fixed` skips /unpriced/*, and `busy` skips HEAD.
# The limits that are `asked`, and what `used` bills.
skips of one limit:
  - {method: GET, path: "/answer?status=200&used=30", asked: [used, fixed, busy], status: 200, billed: 30}
  - {method: GET, path: "/answer?status=200&used=30", guest: true, asked: [fixed, busy], status: 200, billed: 0}
  - {method: HEAD, path: "/answer?status=200&used=30", asked: [used, fixed], status: 200, billed: 30}
  - {method: GET, path: /unpriced/a, asked: [used, busy], status: 404, billed: 0}
  - {method: HEAD, path: /unpriced/a, guest: true, asked: [], status: 404, billed: 0}

# What a request has besides a preflight's headers, so that every middleware counts it before its handler. `KEY` stands for a new key.
no preflights:
  - {headers: {X-Api-Key: KEY}}
  - {headers: {X-Visitor: KEY, Access-Control-Request-Method: null}}
  - {headers: {X-Visitor: KEY, Authorization: Bearer secret}}
  - {headers: {X-Visitor: KEY, Cookie: session=secret}}
  - {headers: {X-Visitor: KEY, Content-Type: text/plain}, body: work}

# How a handler that serves every method answers an imitated preflight. Each is billed.
imitated preflights:
  - {status: 200, header: X-Other, body: paid}
  - {status: 200, header: Allow, body: paid}
  - {status: 204, header: Allow}
  - {status: 204, header: X-Other}
  - {status: 204, header: Vary}
  - {status: 204, header: Access-Control-Allow-Origin}
  - {status: 200, header: Access-Control-Allow-Origin, body: "42"}
  - {status: 200, header: Access-Control-Allow-Methods, body: "42"}
  - {status: 302, header: Access-Control-Allow-Methods}
  - {status: 404, header: X-Other, body: missing}

# What keeps a client from its nodes, and a pattern for the cause that it must log.
causes:
  wrong port: refused|connect call failed
  unknown CA: certif
  silent node: in time

# The headers after one call of acquire_all with a new key and a cost of 100. `#` stands for a number.
headers:
  - limits: [once-strict]
    RateLimit-Policy: '"once-strict";q=1000;w=#'
    RateLimit: '"once-strict";r=900;t=#'
  - limits: [once-quota, once-waits]
    RateLimit-Policy: '"once-quota";q=1000;w=#, "once-waits";q=1;qu="concurrent-requests"'
    RateLimit: '"once-quota";r=900;t=#, "once-waits";r=0'

# A visitor's key, and addresses that have it.
addresses:
  198.51.100.7: [198.51.100.7, "198.51.100.7:443", "::ffff:198.51.100.7", "[::FFFF:C633:6407]:443", "::ffff:0:c633:6407",
                 "::198.51.100.7", "64:ff9b::c633:6407", "2002:c633:6407:5::1", "2001:0:4136:e378:8000:63bf:39cc:9bf8"]
  "2001:db8:7:7::/64": ["2001:db8:7:7::42", "2001:DB8:7:7:1:2:3:4", "[2001:db8:7:7::42]:443", "2001:db8:7:7::/64"]
  "64:ff9b:1::c633:6407": ["64:ff9b:1::198.51.100.7"]
  "0:0:0:1::/64": ["0:0:0:1::5"]
  "fe80::/64": ["fe80::1%eth0"]
  "::/64": ["::1", "::"]

# These stay as they are.
no addresses: ["198.51.100.07", alice, "unknown:80", " 198.51.100.7", "[", "1::2::3", ""]

# The lines of X-Forwarded-For of a request from 127.0.0.1, the settings, and the visitor's key.
forwarded:
  - [["6.6.6.6, 192.0.2.9"], {proxies: 1}, 192.0.2.9]
  - [["6.6.6.6, 192.0.2.9", 10.1.1.1], {proxies: 2}, 192.0.2.9]
  - [[192.0.2.9], {proxies: 5}, 192.0.2.9]
  - [["10.0.0.7, 192.0.2.9, [2001:db8:f::1]:80", "::ffff:10.1.1.1"], {proxies: &ours "127.0.0.0/8,10.0.0.0/8,2001:db8:f::/48"}, 192.0.2.9]
  - [["10.0.0.7, 10.1.1.1"], {proxies: *ours}, 10.0.0.7]
  - [[192.0.2.9], {proxies: 1, ipv4_prefix: 24}, 192.0.2.0/24]
  - [["64:ff9b::c000:2c9"], {proxies: 1, ipv4_prefix: 25}, 192.0.2.128/25]
  - [["2001:db8:5:6ff::1"], {proxies: 1, ipv6_prefix: 56}, "2001:db8:5:600::/56"]
  - [["2001:DB8:5:6::1"], {proxies: 1, ipv6_prefix: 128}, "2001:db8:5:6::1"]
  - [["2001:db8:0:1:0:0:1:0"], {proxies: 1, ipv6_prefix: 128}, "2001:db8:0:1::1:0"]
  - [["2001:db8:0:0:1:0:0:1"], {proxies: 1, ipv6_prefix: 128}, "2001:db8::1:0:0:1"]
  - [[192.0.2.9], {proxies: 0}, 127.0.0.1]
  - [["192.0.2.9, unknown"], {proxies: *ours}, 127.0.0.1]

# The contract of every middleware and route limit, at the sites of contract_sites/. An admitted request is answered as without
# Brigade, here with `status`. A refusal reaches the visitor with its headers, and with `keeps` if a layer before it adds that.
# `only` names the sites whose frameworks have such a route. With `answered`, the site answers before the route's limit decides.
contract:
  - {path: /plain, status: 201}
  # A layer above the view hides a field of its value.
  - {path: /serialised, status: 200}
  - {path: /smorest, status: 200, only: [flask]}
  - {path: /restx, status: 200, only: [flask]}
  - {path: /rest, status: 200, only: [django, django-asgi]}
  # Error handlers: a layer that catches every exception, and the site's own pages.
  - {path: /guarded, status: 201}
  - {path: /failing, status: 500}
  - {path: /missing, status: 404}
  - {path: /cors, status: 201, keeps: Access-Control-Allow-Origin, only: &decorated [flask, django, django-asgi]}
  - {path: /async, status: 201, only: [flask, django, django-asgi, fastapi, express, express4, fastify, tomcat]}
  - {path: /async-layer, status: 201, only: *decorated}
  - {path: /class, status: 201, only: *decorated}
  - {path: /async-class, status: 201, only: *decorated}
  - {path: /stream, status: 200}
  - {path: /ninja, status: 200, only: [django-asgi]}
  - {path: /socket, status: 101, only: [fastapi, fastify, go, tomcat]}
  - {path: /late, status: 503, answered: true, only: [django, django-asgi, fastapi, express, express4, fastify, go, tomcat]}
