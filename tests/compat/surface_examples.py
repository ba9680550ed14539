"""The limits, requests and command lines that are tried to find what a program offers. Add each new feature here."""

import dataclasses
import json

RATE = "rate: 100/s, burst: 100"
LIMIT_FORMS = [
    *(f"rate: {rate}, burst: 10" for rate in ("1000/s", "600/m", "5000/h", "100000/d", "90/30s", "1/365d", "0.5/s",
                                              "1/200ms", "4.6e9/s", "0")),
    *(f"window: {window}, burst: 10" for window in ("day", "week", "month", "year")),
    *(f"{RATE}, {more}" for more in (
        "per: key", "per: key, max_keys: 10", "mode: shared", "mode: strict", "mode: strict, per: key",
        "spread: true", "spread: false", "shadow: true", "overdraft: free", "overdraft: charge",
        "fairness: proportional", "fairness: maxmin", "fairness: karma", "on_isolated: deny", "on_isolated: keep",
        "bucket: {min: 1, max: 50}", "bucket: {threshold_high: 0.9, threshold_low: 0.4, growth: 2, shrink: 0.6}",
        "lend: {enabled: false}", "lend: {reserve: 5}", "lend: {max_share: 0.5}", "priorities: {low: 0.5}",
        "queue: {max_wait: 5s, max_waiting: 10}", "per: key, keys: {a: {rate: 1/s, burst: 1}, b: {rate: 0}}",
        "per: key, lend: {enabled: false}", "per: key, fairness: maxmin", "per: key, bucket: {min: 1}")),
    *(f"{terms}, {more}" for terms in ("rate: 50/s, burst: 50", "rate: 1000/h, burst: 1000")
      for more in ("bucket: {min: 1}", "lend: {enabled: false}", "fairness: maxmin")),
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
    "name: quota, per: key, window: month, burst: 100, keys: {acme: {rate: 1/s, burst: 5}}",
]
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
    *(Call(f"GET {path}") for path in (
        "/v1/overrides", "/v1/overrides/api/n2", "/v1/overrides/keyed?key=c", "/v1/limits", "/v1/limits/api",
        "/v1/limits?format=yaml", "/v1/status", "/v1/members", "/v1/shards", "/v1/buckets/api", "/v1/refused/keyed",
        "/v1/events", "/v1/keys", "/v1/user", "/metrics", "/healthz", "/readyz", "/")),
    Call("GET /v1/history", depth=1),
    Call("GET /v1/history/api", depth=1),
    Call("DELETE /v1/overrides/api/n2"),
    Call("DELETE /v1/overrides/keyed?key=c"),
    Call("POST /v1/reset", {"limit": "keyed", "key": "a"}),
    Call("POST /v1/transfer", {"limit": "moved", "from": "n1", "to": "n2", "tokens": 1}),
    Call("POST /v1/recover", {"shard": 0, "confirmed": False}, 409),
    Call("POST /v1/remove", {"node": "nosuch", "certify_stopped": True}, 404),
]
REDIS_COMMANDS = [
    "CL.THROTTLE user 15 30 60", "CL.THROTTLE user 15 30 60 99", "BRIGADE.ACQUIRE api", "BRIGADE.ACQUIRE nosuch",
    "BRIGADE.ACQUIRE api COST 2 WAIT 100 PRIORITY low RESERVE", "BRIGADE.ACQUIRE keyed KEY r",
    "BRIGADE.ACQUIRE exact ID r", "BRIGADE.ACQUIRE debts KEY r COST 150 CHARGE", "BRIGADE.PEEK keyed KEY r COST 2",
    "BRIGADE.PEEK api PRIORITY low", "BRIGADE.SETTLE $RESERVATION 1", "BRIGADE.SETTLE $RESERVATION 2", "PING",
    "PING text", "ECHO text", "HELLO 2", "HELLO 3", "AUTH secret", "SELECT 0", "INFO", "CLIENT SETNAME me",
    "CLIENT SETINFO LIB-NAME me", "CLIENT ID", "COMMAND", "COMMAND DOCS", "CONFIG GET save", "GET key", "MULTI", "RESET",
    "QUIT",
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
        "completion bash")),
    *((line, 1) for line in (
        f"acquire api --cost {NEVER}", "settle $RESERVATION 2", "buckets nosuch", "limit delete nosuch",
        "limit apply one.yaml --diff --json", "remove nosuch", "remove nosuch --certify-stopped")),
    *((line, 2) for line in ("acquire nosuch", "acquire", "nosuch", "limit apply trace.csv --check")),
]
OWN_LABELS = ("limit", "peer", "shard", "version")  # their values are not the program's words
