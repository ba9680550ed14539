# The cases that every client package must pass. test_charged_once.py and test_addresses.py run them against real nodes.

# One call with a new key meets a fault of faulty_relay.py, or is cancelled while its answer is late. It costs 100 of 1,000 tokens.
# `with` has more arguments of the call, and `answer` what it must return, by default no decision.
# With `fallback`, the client prefers one node, and has the others as its fallback.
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
  # With an id it fails over.
  - {fault: lost, fallback: true, with: {id: order 3}, answer: {decided: true, remaining: 900}, left: {once-strict: 900}}
  - {fault: lost, with: {id: order 1}, answer: {decided: true, remaining: 900}, left: {once-strict: 900}}
  - {fault: uncertain, with: {id: order 2}, answer: {decided: true, remaining: 900}, left: {once-strict: 900}}
  # A slot or reservation that nobody heard of is given back.
  - {fault: late, left: {once-slots: 1000}}
  - {fault: stalled, left: {once-slots: 1000}}
  - {fault: lost, left: {once-slots: 1000}}
  - {fault: late, with: {reserve: true}, left: {once-quota: 1000}}
  - {fault: late, left: {once-slots: 1000, once-strict: 900}}
  - {fault: lost, left: {once-slots: 1000, once-strict: 900}}
  - {fault: cancelled, answer: {cancelled: true}, left: {once-slots: 1000}}
  - {fault: cancelled, with: {reserve: true}, answer: {cancelled: true}, left: {once-quota: 1000}}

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
