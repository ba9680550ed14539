"""The limits, requests and command lines that are tried to find what a program offers. Add each new feature here."""

import dataclasses
import json

RATE = "rate: 100/s, burst: 100"
LIMIT_FORMS = [
    *(f"rate: {rate}, burst: 10" for rate in ("1000/s", "600/m", "5000/h", "100000/d", "90/30s", "1/365d", "0.5/s",
                                              "1/200ms", "4.6e9/s", "0")),
    *(f"window: {window}, burst: 10" for window in ("hour", "day", "week", "month", "quarter", "year")),
    *(f"{RATE}, {more}" for more in (
        "per: key", "per: key, max_keys: 10", "mode: shared", "mode: strict", "mode: strict, per: key",
        "spread: true", "spread: false", "shadow: true", "overdraft: free", "overdraft: charge",
        "fairness: proportional", "fairness: maxmin", "fairness: karma", "on_isolated: deny", "on_isolated: keep",
        "bucket: {min: 1, max: 50}", "bucket: {threshold_high: 0.9, threshold_low: 0.4, growth: 2, shrink: 0.6}",
        "lend: {enabled: false}", "lend: {reserve: 5}", "lend: {max_share: 0.5}", "priorities: {low: 0.5}",
        "queue: {max_wait: 5s, max_waiting: 10}", "per: key, keys: {a: {rate: 1/s, burst: 1}, b: {rate: 0}}",
        "per: key, lend: {enabled: false}", "per: key, fairness: maxmin", "per: key, bucket: {min: 1}",
        "in_flight: 5", "adapt: {min: 5/s, latency: 50ms, watch: db}",
        "per: key, ban: {after: 2, within: 1m, for: 15m}, keep_keys: false",
        "per: key, plans: {gold: {rate: 5/s, burst: 5}, none: {rate: 0}, staff: {exempt: true}}, keys: {a: gold, b: {exempt: true}}",
        "per: key, plans: {free: {rate: 1/s, burst: 1}}, match: [{prefix: trial-, plan: free}], match_part: 2",
        "per: key, match: [{range: 10.0.0.0/8, exempt: true}, {range: '2001:db8::/32', rate: 0}]")),
    "window: month, burst: 10, time_zone: Europe/Berlin, starts_on: 31", "window: week, burst: 10, starts_on: sunday",
    "window: day, burst: 10, time_zone: US/Eastern", "in_flight: 5, hold: 10m, fairness: maxmin, queue: {max_wait: 1s}",
    "in_flight: 50, adapt: {min: 2}", "per: key, in_flight: 2, keys: {a: {in_flight: 10}}",
    *(f"{terms}, {more}" for terms in ("rate: 50/s, burst: 50", "rate: 1000/h, burst: 1000")
      for more in ("bucket: {min: 1}", "lend: {enabled: false}", "fairness: maxmin")),
    f"{RATE}, per: key, regional: true", f"{RATE}, per: key, ban: {{after: 2, within: 1m, for: 15m, grow: 2, max: 1d}}",
    "window: month, burst: 10, overage: 5, notify_at: [80%, 100%], count_all: true",
    "per: key, window: month, burst: 10, plans: {gold: {burst: 50, overage: 5}}, keys: {a: {plan: gold, starts_on: 17, time_zone: UTC}}",
    f"{RATE}, bucket: {{predict: true}}", f"{RATE}, protect: true", "window: month, burst: 10, notify_at: [80%, credit]",
    f"{RATE}, adapt: {{per: node}}", f"{RATE}, per: key, adapt: {{per: node, min: 5/s, latency: 50ms, watch: db}}",
    "rate: 0, burst: 10, adapt: {per: node}", f"{RATE}, max_pause: 24h", "per: key, in_flight: 5, max_pause: 1m",
    "rate: 100/m", "rate: 0.5/s", "rate: 0", "rate: 100/s, in_flight: 5",
    "per: key, rate: 10/s, plans: {a: {rate: 5/s}}, keys: {b: {rate: 1/s}}, match: [{prefix: c, rate: 2/s}]",
    "adapt: {per: node}", "adapt: {per: node, min: 5/s, latency: 1s, watch: db}, priorities: {low: 0.5}, shadow: true, protect: true",
    f"{RATE}, per: key, client_reset: true", f"{RATE}, per: key, mode: strict, client_reset: true",
    "rate: 100/m, window: sliding", "rate: 100000/24h, window: sliding, mode: strict, queue: {max_wait: 5s}",
    "per: key, rate: 2/10m, window: sliding, plans: {a: {rate: 5/m}}, keys: {b: {rate: 1/s}}, match: [{prefix: c, rate: 2/s}]",
    "rate: 1/s, burst: 1.1e12", "rate: 1/s, burst: 1.5",
]
LIMIT_NAMES = ["a.b_c:d/e-f", "cl.throttle/own", "x" * 128]
SURFACE_LIMITS = [
    "name: api, rate: 1000/s, burst: 1000, priorities: {low: 0.5}, queue: {max_wait: 1s}",
    "name: moved, rate: 30/s, burst: 3000",
    "name: keyed, per: key, rate: 1/h, burst: 100",
    "name: exact, mode: strict, rate: 100/s, burst: 100",
    "name: trial, rate: 100/s, burst: 100, shadow: true",
    "name: debts, per: key, rate: 1/h, burst: 100, overdraft: charge",
    "name: quota, per: key, mode: shared, window: month, burst: 100, keys: {acme: {rate: 1/s, burst: 5}}",
    ("name: tiers, per: key, rate: 1/h, burst: 10, plans: {gold: {rate: 1/h, burst: 50}}, keys: {acme: gold},"
     " match: [{prefix: trial-, plan: gold}, {range: 10.0.0.0/8, exempt: true}], ban: {after: 1, within: 1m, for: 1h}"),
    "name: billed, per: key, mode: strict, window: month, time_zone: Europe/Berlin, starts_on: 15, burst: 100",
    "name: slots, in_flight: 50, hold: 10m, adapt: {min: 20}",
    "name: adapting, rate: 1000/s, burst: 1000, adapt: {min: 500/s}",
    ("name: sold, per: key, mode: strict, window: month, burst: 100, overage: 50, notify_at: [50%], count_all: true,"
     " plans: {paid: {burst: 200, overage: 100}}"),
    ("name: metered, per: key, mode: strict, window: month, burst: 100, protect: true, notify_at: [credit],"
     " plans: {basic: {burst: 200}, pro: {burst: 600}}"),
    "name: predicted, rate: 100/s, burst: 100, bucket: {predict: true}",
    "name: servers, rate: 1000/s, burst: 1000, adapt: {per: node, min: 500/s}",
    "name: partner, per: key, rate: 100/s, burst: 100, max_pause: 1h",
    "name: rateless, adapt: {per: node, min: 500/s}, priorities: {low: 0.5}",
    "name: logins, per: key, rate: 5/h, client_reset: true",
    "name: resting, rate: 100/s, max_pause: 1h",
    "name: codes, per: key, rate: 2/h, window: sliding",
]
ROUTE = "GET/cart#412@192.0.2.7"
NEVER = 10 ** 6  # a cost that no limit above admits
WHY = {"author": "ann", "reason": "why"}


@dataclasses.dataclass(frozen=True)
class Call:
    """An HTTP request, and the status by which a program shows that it offers it."""

    request: str
    body: object = None
    status: int = 200
    headers: dict[str, str] | None = None
    depth: int = 9  # below this the answer depends on the moment

    def reads_state(self) -> bool:
        return self.request.startswith("GET /v1/") and not self.request.startswith(("GET /v1/check", "GET /v1/done"))

    def name(self) -> str:
        more = [json.dumps(part, separators=(",", ":")) for part in (self.body, self.headers) if part]
        return " ".join(["http", self.request, *more]).replace('"', "")


CALLS = [
    Call("POST /v1/acquire", {"limit": "api", "cost": 1, "wait_ms": 100, "priority": "low", "reserve": True}),
    Call("POST /v1/acquire", {"limit": "keyed", "key": "a"}),
    Call("POST /v1/acquire", {"limit": "keyed", "key": "a", "cost": 100}, 429),
    Call("POST /v1/acquire", {"limit": "exact", "id": "a"}),
    Call("POST /v1/acquire", {"limit": "trial", "cost": NEVER}),
    Call("POST /v1/acquire", {"limit": "debts", "key": "a", "cost": 150, "charge": True}),
    Call("POST /v1/acquire", {"all": [{"limit": "api"}, {"limit": "keyed", "key": "b"}]}),
    Call("POST /v1/acquire", {"all": [{"limit": "api"}, {"limit": "keyed", "key": "b", "cost": NEVER}]}, 429),
    Call("POST /v1/acquire", {"limit": "nosuch"}, 404),
    Call("POST /v1/acquire", {"limit": "keyed"}, 400),
    Call("POST /v1/acquire", {"limit": "api"}, headers={"Host": "brigade.example.com"}),
    Call("POST /v1/acquire", {"limit": "api"}, headers={"Origin": "https://shop.example.com"}),
    Call("GET /v1/acquire", status=405),
    Call("GET /v1/check/api"),
    Call("GET /v1/check/tiers&by=X-Key", headers={"X-Key": "visitor"}),
    Call("GET /v1/done/slots&id=1&status=200"),
    Call("POST /v1/acquire", {"limit": "slots"}),
    Call("POST /v1/acquire", {"limit": "adapting"}),
    Call("POST /v1/report", {"limit": "adapting", "outcomes": [{"outcome": "ok", "latency_ms": 1.5}]}),
    Call("POST /v1/acquire", {"limit": "billed", "key": "a"}),
    Call("POST /v1/acquire", {"limit": "tiers", "key": "10.0.0.1"}),
    Call("POST /v1/acquire", {"limit": "tiers", "key": "mallory", "cost": 9}),
    Call("POST /v1/acquire", {"limit": "tiers", "key": "mallory", "cost": 8}, 429),
    Call("POST /v1/settle", {"reservation": "$RESERVATION", "cost": 1}),
    Call("POST /v1/settle", {"reservation": "$RESERVATION", "cost": 2}, 409),
    Call("PUT /v1/limits", {"limits": [{"name": "one", "rate": "1/s", "burst": 1}]}),
    Call("PUT /v1/limits/one", {"name": "one", "rate": "2/s", "burst": 2}),
    Call("DELETE /v1/limits/one"),
    Call("PUT /v1/overrides/api/n2", {"pin": 100, "for_ms": 600_000} | WHY),
    Call("PUT /v1/overrides/api/n3", {"min": 10, "max": 500, "no_lend": True, "expires_ms": 0} | WHY),
    Call("PUT /v1/overrides/trial/n3", {"freeze": True} | WHY),
    Call("PUT /v1/overrides/keyed?key=c", {"rate": "1/s", "burst": 5} | WHY),
    Call("PUT /v1/overrides/keyed?key=d", {"block": True} | WHY),
    Call("PUT /v1/overrides/tiers?key=e", {"plan": "gold"} | WHY),
    Call("PUT /v1/overrides/tiers?key=f", {"exempt": True} | WHY),
    Call("PUT /v1/overrides/slots", {"pin": 30} | WHY),
    Call("PUT /v1/plan?key=p", {"plan": "paid", "starts_on": 17, "time_zone": "Asia/Tokyo"} | WHY),
    Call("POST /v1/credit", {"limit": "sold", "key": "p", "add": 20, "id": "a"}),
    Call("POST /v1/credit", {"limit": "sold", "key": "p", "add": 30, "id": "a"}, 409),
    Call("POST /v1/credit", {"limit": "sold", "key": "p", "remove": 5, "id": "b", "this_window": False}),
    Call("POST /v1/acquire", {"limit": "sold", "key": "p", "cost": 250, "id": "a"}),
    Call("PUT /v1/overrides/sold?key=p", {"burst": 300, "layer": "timed", "for_ms": 3_600_000} | WHY),
    Call("POST /v1/plans", {"plans": [{"key": "m", "plan": "pro", "starts_on": 17, "time_zone": "UTC"}], "check": True}),
    Call("POST /v1/plans", {"plans": [{"key": "m", "plan": "pro", "starts_on": 17, "time_zone": "UTC"}]} | WHY),
    Call("PUT /v1/plan?key=m", {"plan": "basic", "at_period_end": True} | WHY),
    Call("PUT /v1/plan?key=t", {"plan": "pro", "for_ms": 3_600_000} | WHY),
    Call("POST /v1/credit", {"limit": "metered", "key": "u", "add": 10, "id": "a"}),
    Call("POST /v1/acquire", {"limit": "metered", "key": "u", "cost": 110, "id": "u", "call": "first"}),
    Call("POST /v1/acquire", {"limit": "metered", "key": "u", "cost": 110, "id": "u", "call": "second"}),
    Call("POST /v1/acquire", {"limit": "metered", "key": "u", "cost": 111, "id": "u"}, 400),
    Call("POST /v1/used", {"limit": "metered", "key": "m", "call": "lost", "cost": 5, "used": 3, "age_ms": 9, "uncharged": True}),
    Call("PUT /v1/block?key=m", {"for_ms": 3_600_000} | WHY),
    Call("POST /v1/forget?key=m", {}, 409),
    Call("DELETE /v1/limits/metered", status=409),
    Call("POST /v1/acquire", {"limit": "servers"}),
    Call("POST /v1/acquire", {"limit": "servers", "remote": True}),
    Call("POST /v1/report", {"limit": "servers", "outcomes": [{"outcome": "left", "latency_ms": 1.5}], "remote": True}),
    Call("GET /v1/check/servers&remote=true"),
    Call("GET /v1/done/servers&status=200&seconds=0.01&remote=true"),
    Call("PUT /v1/overrides/servers/n2", {"no_borrow": True} | WHY),
    Call("POST /v1/pause", {"limit": "partner", "key": "a", "for_ms": 3_600_000}),
    Call("POST /v1/pause", {"limit": "api", "for_ms": 1}, 400),
    Call("POST /v1/acquire", {"limit": "partner", "key": "a"}, 429),
    Call("POST /v1/pause", {"limit": "resting", "for_ms": 3_600_000}),
    Call("POST /v1/acquire", {"limit": "api", "wait_ms": 100, "waited_ms": 10}),
    Call("POST /v1/acquire", {"limit": "rateless", "route": ROUTE, "queued_ms": 1, "stamped_ms": -5, "busy_ms": 2}),
    Call("POST /v1/acquire", {"all": [{"limit": "rateless", "route": ROUTE, "queued_ms": 0}, {"limit": "api"}]}),
    Call("POST /v1/report", {"limit": "rateless", "outcomes": [{"outcome": "ok", "latency_ms": 1.5, "route": ROUTE, "age_ms": 2.5}]}),
    Call("GET /v1/check/rateless&route=cart&priority=low"),
    Call("GET /v1/done/rateless&route=cart&status=200&seconds=0.01"),
    Call("POST /v1/reset", {"limit": "logins", "key": "a", "as_client": True}),
    Call("POST /v1/reset", {"limit": "keyed", "key": "a", "as_client": True}, 400),
    Call("PUT /v1/overrides/logins?key=b", {"rate": "9/h"} | WHY),
    Call("POST /v1/acquire", {"limit": "codes", "key": "a", "cost": 2}),
    Call("POST /v1/acquire", {"limit": "codes", "key": "a"}, 429),
    Call("GET /v1/check/codes&key=b&headers=x-ratelimit"),
    Call("GET /v1/check/codes&key=a&headers=x-ratelimit", status=429),
    Call("POST /v1/renew", {"reservation": "$SLOT"}),
    Call("POST /v1/unban", {"limit": "tiers", "key": "nobody"}, 404),
    *(Call(f"GET {path}") for path in (
        "/v1/overrides", "/v1/overrides/api/n2", "/v1/overrides/keyed?key=c", "/v1/limits", "/v1/limits/api",
        "/v1/limits?format=yaml", "/v1/status", "/v1/members", "/v1/shards", "/v1/buckets/api", "/v1/refused/keyed",
        "/v1/events", "/v1/keys", "/v1/user", "/metrics", "/healthz", "/readyz", "/", "/v1/bans?limit=tiers&max=10",
        "/v1/usage/billed", "/v1/usage/billed?top=1", "/v1/explain/tiers?key=e", "/v1/explain/tiers?key=mallory",
        "/v1/explain/tiers?key=trial-1", "/v1/explain/billed?key=a", "/v1/backup", "/v1/overrides/sold?key=p",
        "/v1/usage/sold?over=50", "/v1/notices?limit=sold", "/v1/explain/sold?key=p", "/v1/plans", "/v1/plans?limit=metered",
        "/v1/usage/metered?key=m", "/v1/notices?limit=metered", "/v1/overrides/metered?key=m", "/v1/explain/metered?key=m",
        "/v1/limits/metered", "/v1/limits/predicted", "/v1/limits/servers", "/v1/buckets/servers", "/v1/limits/partner",
        "/v1/bans?limit=partner", "/v1/explain/partner?key=a", "/readyz?caught_up=true", "/v1/limits/rateless", "/v1/limits/logins",
        "/v1/limits/codes", "/v1/explain/codes?key=a")),
    Call("GET /v1/explain/rateless", depth=1),
    Call("GET /v1/history/rateless", depth=1),
    Call("GET /v1/explain/servers", depth=1),
    Call("DELETE /v1/block?key=m"),
    Call("DELETE /v1/plan?key=m&at_period_end=true"),
    Call("POST /v1/forget?key=m", {"force": True, "reason": "why"}),
    Call("GET /v1/explain?key=p", depth=1),
    Call("DELETE /v1/overrides/sold?key=p&layer=timed"),
    Call("DELETE /v1/plan?key=p"),
    Call("GET /v1/usage/keyed", depth=1),
    Call("GET /v1/explain/api", depth=1),
    Call("GET /v1/explain/slots", depth=2),
    Call("POST /v1/restore?step=begin", status=400),
    Call("DELETE /v1/overrides/slots"),
    Call("GET /v1/history", depth=1),
    Call("GET /v1/history/api", depth=1),
    Call("DELETE /v1/overrides/api/n2"),
    Call("DELETE /v1/overrides/keyed?key=c"),
    Call("POST /v1/reset", {"limit": "keyed", "key": "a"}),
    Call("POST /v1/transfer", {"limit": "moved", "from": "n1", "to": "n2", "tokens": 1}),
    Call("POST /v1/recover", {"shard": 0, "confirmed": False}, 409),
    Call("POST /v1/remove", {"node": "nosuch"}, 404),
]
GUEST_CALLS = [
    Call("POST /v1/acquire", {"limit": "rateless", "route": ROUTE}),
    Call("POST /v1/acquire", {"limit": "exact"}),
    Call("POST /v1/acquire", {"limit": "quota", "key": "visiting"}),
    Call("GET /v1/check/keyed&key=visiting"),
]
REDIS_COMMANDS = [
    "CL.THROTTLE user 15 30 60", "CL.THROTTLE user 15 30 60 99", "BRIGADE.ACQUIRE api", "BRIGADE.ACQUIRE nosuch",
    "BRIGADE.ACQUIRE api COST 2 WAIT 100 PRIORITY low RESERVE", "BRIGADE.ACQUIRE keyed KEY r",
    "BRIGADE.ACQUIRE exact ID r", "BRIGADE.ACQUIRE debts KEY r COST 150 CHARGE", "BRIGADE.PEEK keyed KEY r COST 2",
    "BRIGADE.PEEK api PRIORITY low", "BRIGADE.SETTLE $RESERVATION 1", "BRIGADE.SETTLE $RESERVATION 2", "PING",
    "PING text", "ECHO text", "HELLO 2", "HELLO 3", "AUTH secret", "SELECT 0", "INFO", "CLIENT SETNAME me",
    "CLIENT SETINFO LIB-NAME me", "CLIENT ID", "COMMAND", "COMMAND DOCS", "CONFIG GET save", "GET key", "MULTI", "RESET",
    "QUIT", "BRIGADE.ACQUIRE keyed KEY r REASON", "BRIGADE.PEEK tiers KEY mallory REASON", "BRIGADE.ACQUIRE slots",
    "BRIGADE.ACQUIRE adapting", "BRIGADE.REPORT adapting ok 1000 ignore 1000", "CLIENT ROUTE keyed",
    "CL.THROTTLE other 15 30 60 1 BAN 2 1000 1000", "CL.THROTTLE other 15 30 60 1 BLOCK 1000",
    "BRIGADE.ACQUIREALL keyed AND sold COST 2 RESERVE EACH KEY r", f"BRIGADE.ACQUIREALL keyed KEY r AND sold KEY r COST {NEVER}",
    "BRIGADE.RENEW $SLOT", "BRIGADE.ACQUIRE slots SLOT mine", "BRIGADE.SETTLE SLOT mine slots",
    "BRIGADE.ACQUIRE metered KEY r COST 5 ID r CALL r", "BRIGADE.USED metered 3 CALL r AGE 9 KEY r COST 5 ID r",
    "BRIGADE.USED metered 1 CALL lost AGE 9 KEY r UNCHARGED", "BRIGADE.PAUSE partner 1000 KEY r", "CLIENT REMOTE",
    "BRIGADE.GATE pool 2 1 1000 api servers",
    "BRIGADE.ACQUIRE servers", "BRIGADE.REPORT servers left 1000", "BRIGADE.RESET logins KEY r", "BRIGADE.PEEK api QUEUE",
    "BRIGADE.ACQUIRE api WAIT 100 WAITED 10 AGE 20 STAY 1000", "BRIGADE.ACQUIREALL api WAIT 100 WAITED 10 AGE 20 STAY 1000 AND keyed KEY w",
    *(f"BRIGADE.{verb} rateless ROUTE {ROUTE} QUEUED 1 STAMPED -5 BUSY 2" for verb in ("ACQUIRE", "PEEK")),
    f"BRIGADE.ACQUIREALL rateless ROUTE {ROUTE} QUEUED 0 AND api", f"BRIGADE.REPORT rateless ROUTES ok 1500 2500 {ROUTE}",
    "BRIGADE.ACQUIRE codes KEY r TERMS", "BRIGADE.PEEK keyed KEY r TERMS", "BRIGADE.ACQUIRE api WAIT 100 AGE 20 HELD", "CLIENT TAGS",
    "BRIGADE.TAG 1 BRIGADE.ACQUIRE keyed KEY t", "BRIGADE.TAG 1 BRIGADE.ACQUIREALL keyed AND codes EACH KEY t",
]
# Command lines, and the exit code by which a program shows that it offers them.
COMMAND_LINES = [
    *((line, 0) for line in (
        "status", "members", "shards", "limits", "buckets api", "events", "health", "health --json", "top --once",
        "refused keyed", "limit get", "limit get api", "limit apply one.yaml --json", "limit apply one.yaml --diff",
        "limit delete one", "acquire api --cost 2 --wait 100ms --priority low --json", "acquire exact --id c --reserve",
        "settle $RESERVATION 1", "override set api --node n2 --pin 100 --for 1h --reason why", "override list",
        "override clear api --node n2", "reset keyed --key a", "transfer moved --from n1 --to n2 --tokens 1",
        "replay trace.csv --limit api --json", "forecast series.csv --horizon 1 --season 4 --json", "man",
        "completion bash", "bans", "bans tiers --key mallory --json", "usage billed --top 1 --json", "usage billed --csv",
        "explain tiers --key e", "override set tiers --key g --plan gold --reason why",
        "override set tiers --key h --exempt --reason why", "override set slots --pin 30 --reason why", "backup saved --json",
        "backup saved --check", "simulate trace.csv --rate 1/s --burst 1 --per key --json",
        "simulate trace.csv --refuse-at-most 1% --json", "simulate trace.csv --limits one.yaml",
        "plan set q paid --starts-on 17 --json", "plan clear q", "credit sold --key q --add 5 --id c --this-window --json",
        "usage sold --over 50%", "usage sold billed --period current --csv", "usage sold --period previous --csv", "notices --json",
        "explain --key p", "explain tiers --address ::1", "renew $SLOT --json", "unban tiers --key mallory --json",
        "status --all", "plan import plans.csv --reason why --json", "plan list --json", "plan list --csv",
        "plan set i basic --at-period-end --json", "plan set j pro --for 1d --json", "plan clear i --at-period-end --json",
        "block i --reason why --for 1h --json", "unblock i --json", "usage metered --key u --json", "forget i --force --json",
        "override set servers --node n3 --no-borrow --reason why", "unban partner --key a --json",
        "plan import plans.csv --key-column key --plan-column plan --starts-on-column starts_on --time-zone-column time_zone --json",
        "forget i --force", "override set logins --key c --rate 9/h --reason why", "keys new keys", "keys guest keys guest.keys")),
    *((line, 1) for line in (
        f"acquire api --cost {NEVER}", "settle $RESERVATION 2", "buckets nosuch", "limit delete nosuch",
        "limit apply one.yaml --diff --json", "remove nosuch", "restore saved",
        "backup trace.csv --check", "unban tiers --key nobody", "plan import plans.csv --diff", "forget u",
        "limit delete metered --yes")),
    *((line, 2) for line in ("acquire nosuch", "acquire", "nosuch", "limit apply trace.csv --check")),
]
OWN_LABELS = ("limit", "peer", "shard", "version")  # their values are not the program's words
