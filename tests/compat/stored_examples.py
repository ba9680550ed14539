"""What a release is made to store, and the readings that show whether a later program finds it again."""

import dataclasses
import datetime
import signal
import time
from collections.abc import Callable
from typing import Any

from three_nodes import GUEST, NODES, Cluster, Trouble, until

SLOW = "rate: 1/365d, burst: 1000"
CHUNK = 50  # what a crash may cost a slow bucket: 5 % of its burst (protocol 6.3)
ALLOWANCE = 5  # what it may cost any key of a slow limit or a quota: 0.5 %
YEAR_MS = 365 * 86_400_000  # for one token of SLOW; also the longest that an override may last
DELETED = f"name: deleted, per: key, {SLOW}"
STORED_LIMITS = [
    "name: shared, rate: 100/s, burst: 1000",
    ("name: tuned, rate: 6000/m, burst: 900, fairness: maxmin, lend: {enabled: false, reserve: 3}, shadow: true,"
     " bucket: {min: 5, max: 800, threshold_high: 0.9, threshold_low: 0.4, growth: 2, shrink: 0.6},"
     " queue: {max_wait: 2s, max_waiting: 7}"),
    "name: karma, rate: 100/s, burst: 100, fairness: karma",
    "name: isolated, rate: 100/s, burst: 100, on_isolated: keep",
    "name: lending, rate: 100/s, burst: 100, lend: {max_share: 0.25}",
    "name: quick, per: key, rate: 500/s, burst: 500, max_keys: 5000",
    "name: blocked, rate: 0, burst: 10",
    f"name: deep, {SLOW}",
    f"name: pinned, {SLOW}",
    "name: few, rate: 1/365d, burst: 10",
    f"name: slow, per: key, {SLOW}",
    f"name: strict, mode: strict, {SLOW}",
    f"name: strict-keys, mode: strict, per: key, {SLOW}",
    f"name: ids, mode: strict, {SLOW}",
    f"name: reserved, mode: strict, {SLOW}",
    f"name: classes, per: key, {SLOW}, priorities: {{low: 0.5}}",
    f"name: debts, per: key, {SLOW}, overdraft: charge",
    f"name: plans, per: key, {SLOW}, keys: {{acme: {{rate: 1/365d, burst: 400}}, crawler: {{rate: 0}}}}",
    f"name: lowered, per: key, {SLOW}",
    "name: monthly, per: key, mode: shared, window: month, burst: 1000",
    "name: yearly, mode: strict, window: year, burst: 1000",
    (f"name: tiers, per: key, {SLOW}, plans: {{gold: {{rate: 1/365d, burst: 5000}}, free: {{rate: 1/365d, burst: 200}}}},"
     " keys: {acme: gold}, match: [{range: 10.0.0.0/8, exempt: true}, {range: '2001:db8::/32', rate: 0},"
     " {prefix: trial-, plan: free}, {prefix: partner-, rate: 1/365d, burst: 3000}]"),
    f"name: regrouped, per: key, {SLOW}",
    f"name: logins, per: key, {SLOW}, ban: {{after: 1, within: 1m, for: 3650d}}",
    # Its midnight is that of UTC all year.
    "name: billed, per: key, mode: strict, window: month, time_zone: Atlantic/Reykjavik, burst: 1000",
    "name: anniversary, per: key, mode: shared, window: month, time_zone: Asia/Tokyo, starts_on: 15, keep_keys: false, burst: 1000",
    "name: slots, per: key, in_flight: 20, hold: 1s, keys: {acme: {in_flight: 40}}",
    "name: adapting, in_flight: 50, hold: 1s, adapt: {min: 2, latency: 50ms}",
    "name: adapting-rate, rate: 100/s, burst: 100, adapt: {min: 5/s, watch: db}",
    ("name: sold, per: key, mode: strict, window: month, burst: 1000, overage: 200, notify_at: [50%, 100%], count_all: true,"
     " plans: {gold: {burst: 5000, overage: 0}}, keys: {staff: {exempt: true}, tokyo: {starts_on: 20, time_zone: Asia/Tokyo}}"),
    "name: hourly, per: key, mode: strict, window: hour, burst: 1000",
    "name: quarterly, per: key, mode: shared, window: quarter, burst: 1000",
    f"name: regional, per: key, regional: true, {SLOW}",
    f"name: growing, per: key, {SLOW}, ban: {{after: 1, within: 1m, for: 30m, grow: 4, max: 30d}}",
    "name: jobs, per: key, in_flight: 1, hold: 10m",
    "name: predicted, rate: 100/s, burst: 100, bucket: {predict: true}",
    ("name: metered, per: key, mode: strict, window: month, burst: 1000, protect: true, notify_at: [credit],"
     " plans: {basic: {burst: 2000}, pro: {burst: 6000}}"),
    "name: servers, rate: 100/s, burst: 100, adapt: {per: node, min: 5/s, latency: 50ms, watch: db}",
    f"name: partner, {SLOW}, max_pause: 24h",
    "name: waited, per: key, mode: shared, window: month, burst: 1000, max_pause: 24h, queue: {max_wait: 5s}",
    "name: rateless, adapt: {per: node, min: 5/s}, priorities: {low: 0.5}",
    "name: no-burst, per: key, rate: 10/365d, plans: {gold: {rate: 50/365d}}, keys: {acme: gold}",
    f"name: forgiving, per: key, {SLOW}, client_reset: true, ban: {{after: 1, within: 1m, for: 3650d}}",
    f"name: strict-forgiving, per: key, mode: strict, {SLOW}, client_reset: true",
    "name: sliding, per: key, rate: 10/24h, window: sliding, plans: {gold: {rate: 50/24h}}, keys: {acme: gold}",
    "name: sliding-whole, rate: 10/24h, window: sliding",
    DELETED,
]
STORED_OVERRIDES: list[tuple[str, dict[str, object]]] = [
    ("shared/n2", {"pin": 50}),
    ("shared/n3", {"min": 10, "max": 600, "no_lend": True}),
    ("shared/n1", {"min": 20, "for_ms": YEAR_MS}),
    ("pinned/n2", {"pin": 50}),
    ("servers/n2", {"no_borrow": True}),
    ("tuned/n1", {"freeze": True}),
    ("plans?key=globex", {"rate": "1/365d", "burst": 700}),
    ("plans?key=initech", {"rate": "5/s", "burst": 5, "for_ms": YEAR_MS}),
    ("plans?key=mallory", {"block": True}),
    ("tiers?key=globex", {"plan": "gold"}),
    ("tiers?key=monitor", {"exempt": True}),
    ("slots?key=globex", {"in_flight": 3}),
    ("adapting", {"pin": 30}),
    ("sold?key=layered", {"plan": "gold", "starts_on": 17}),
    ("sold?key=layered", {"burst": 7000, "for_ms": YEAR_MS}),
    ("sold?key=layered", {"block": True}),
    ("no-burst?key=globex", {"rate": "30/365d"}),
]
SUPPORT_REQUESTS: list[tuple[str, dict[str, object]]] = [
    ("PUT /v1/plan?key=trying", {"plan": "basic"}),
    ("PUT /v1/plan?key=trying", {"plan": "pro", "for_ms": 30 * 86_400_000}),
    ("PUT /v1/plan?key=leaving", {"plan": "pro"}),
    ("PUT /v1/plan?key=leaving", {"plan": "basic", "at_period_end": True}),
    ("POST /v1/plans", {"plans": [{"key": "imported", "plan": "basic", "starts_on": 20}, {"key": "former", "plan": "pro"}]}),
    ("PUT /v1/block?key=unpaid", {"reason": "an open invoice"}),
    ("POST /v1/credit", {"limit": "metered", "key": "drained", "add": 50, "id": "order-4"}),
    ("POST /v1/pause", {"limit": "partner", "for_ms": 86_400_000}),
    ("POST /v1/pause", {"limit": "waited", "key": "paused", "for_ms": 86_400_000}),
]
KEYS = [f"k{i}" for i in range(24)] + ["Zoë 東京", "x" * 2000]
TOP_UP = {"limit": "sold", "key": "prepaid", "add": 300, "id": "order-3"}
THROTTLE = ("CL.THROTTLE", "visitor", 999, 1, 365 * 86_400)


@dataclasses.dataclass(frozen=True)
class Reading:
    """A number that the stored state decides. Readings are taken in their order: some change the state."""

    name: str
    read: Callable[[Cluster], int]
    value: int
    loss: int = 0  # by how much a crash may lower it
    later: int = 0  # of a quota: the value once all windows have ended


def field(index: int, *words: object) -> Callable[[Cluster], int]:
    def read(cluster: Cluster) -> int:
        reply = cluster.redis(*words)
        if not isinstance(reply, list):
            raise Trouble(str(reply))
        return int(reply[index])
    return read


def level(limit: str, key: str = "") -> Callable[[Cluster], int]:
    return field(1, "BRIGADE.PEEK", limit, *(("KEY", key) if key else ()), "COST", 0)


def serves(limit: str, *more: object) -> Callable[[Cluster], int]:
    return lambda cluster: cluster.await_tokens(limit, *more) and field(0, "BRIGADE.ACQUIRE", limit, *more)(cluster)


def debt(cluster: Cluster) -> int:
    wait_ms = field(2, "BRIGADE.PEEK", "debts", "KEY", "a", "COST", 0)(cluster)
    return -round(wait_ms / YEAR_MS)


def hours_to_wait(*request: object) -> Callable[[Cluster], int]:
    """Tells a sliding window from a bucket of the same rate, which has tokens again much sooner."""
    return lambda cluster: round(field(2, "BRIGADE.PEEK", *request)(cluster) / 3_600_000)


def is_refused_as(reason: str, limit: str, key: str = "") -> Callable[[Cluster], int]:
    return lambda cluster: cluster.redis("BRIGADE.PEEK", limit, *(("KEY", key) if key else ()), "REASON")[7:] == [reason]


def left_by_usage(cluster: Cluster) -> int:
    rows = cluster.get("/v1/usage/billed")["keys"]
    return 1000 - round(sum(row["used"] for row in rows if row["key"] == "Zoë 東京"))


def usage(limit: str, key: str, figure: str) -> Callable[[Cluster], int]:
    return lambda cluster: sum(row.get(figure, 0) for row in cluster.get(f"/v1/usage/{limit}")["keys"] if row["key"] == key)


def window_end(cluster: Cluster) -> int:
    """The day and hour in UTC, as DDHH."""
    ends = [row["window"]["ends_ms"] for row in cluster.get("/v1/usage/sold")["keys"] if row["key"] == "tokyo" and "window" in row]
    return int(time.strftime("%d%H", time.gmtime(sum(ends) / 1000)))


def noticed_percents(cluster: Cluster) -> int:
    until(lambda: not cluster.get("/v1/notices").get("silent_shards"))
    return sum(one["percent"] for one in cluster.get("/v1/notices")["notices"] if one["key"] == "over")


def after_repeated_top_up(cluster: Cluster) -> int:
    cluster.answered("POST", "/v1/credit", TOP_UP)
    return usage("sold", "prepaid", "credit")(cluster)


def after_unblocking(cluster: Cluster) -> int:
    cluster.answered("DELETE", "/v1/overrides/sold?key=layered&layer=block")
    return level("sold", "layered")(cluster)


def hours_of_next_ban(cluster: Cluster) -> int:
    cluster.redis("BRIGADE.ACQUIRE", "growing", "KEY", "mallory", "COST", 600)
    until(lambda: cluster.get("/v1/bans?limit=growing")["bans"])
    return round(sum(ban["ends_ms"] - ban["began_ms"] for ban in cluster.get("/v1/bans?limit=growing")["bans"]) / 3_600_000)


# Ids and reservations age by shard time, which stands still in an archive (protocol 3.10).
def after_repeated_id(cluster: Cluster) -> int:
    cluster.redis("BRIGADE.ACQUIRE", "ids", "COST", 40, "ID", "order-1")
    return level("ids")(cluster)


def after_settling(cluster: Cluster) -> int:
    """A reservation's id ends with the process that gave it out; the same request id yields a new one."""
    reply = cluster.redis("BRIGADE.ACQUIRE", "reserved", "COST", 100, "RESERVE", "ID", "order-2")
    cluster.redis("BRIGADE.SETTLE", reply[4], 30)
    return level("reserved")(cluster)


def after_settling_quota(cluster: Cluster) -> int:
    """The id is one that the release gave out."""
    cluster.answered("POST", "/v1/settle", {"reservation": (cluster.folder / "reservation").read_text(), "cost": 120})
    return level("metered", "open")(cluster)


def report(cluster: Cluster, call: str, used: int) -> None:
    """The call's key is its name, and it has cost 100."""
    cluster.answered("POST", "/v1/used", {"limit": "metered", "key": call, "call": call, "cost": 100, "used": used, "age_ms": 0})


def after_report(call: str, used: int) -> Callable[[Cluster], int]:
    def read(cluster: Cluster) -> int:
        report(cluster, call, used)
        return level("metered", call)(cluster)
    return read


def after_named_check(cluster: Cluster) -> int:
    cluster.answered("GET", "/v1/check/metered&by=X-Key&id=check-1", None, {"X-Key": "checked", "Brigade-Token": cluster.token})
    return level("metered", "checked")(cluster)


def has_one_owner(cluster: Cluster) -> int:
    return int(cluster.redis("CLIENT", "ROUTE", "slow")[1:3] == cluster.redis("CLIENT", "ROUTE", "metered")[1:3])


def after_client_reset(cluster: Cluster) -> int:
    cluster.redis("BRIGADE.RESET", "forgiving", "KEY", "locked")
    return cluster.await_tokens("forgiving", "KEY", "locked") and level("forgiving", "locked")(cluster)


def after_settling_for_guest(cluster: Cluster) -> int:
    cluster.answered("POST", "/v1/settle", {"reservation": (cluster.folder / "guest-reservation").read_text(), "cost": 30})
    return level("metered", "of-guest")(cluster)


def new_guest_admits(cluster: Cluster) -> int:
    def admits(*words: str) -> bool:
        return until(lambda: cluster.redis("BRIGADE.ACQUIRE", *words, node=GUEST)[0] == 1)

    cluster.start_guest()
    admitted = admits("shared") and admits("quick", "KEY", "visiting") and admits("strict-keys", "KEY", "visiting")
    cluster.stop(signal.SIGTERM, GUEST)
    return admitted


def use_without_text(cluster: Cluster) -> int:
    return sum(row["used"] for row in cluster.get("/v1/usage/metered")["keys"] if not row["key"])


def credit_notices(cluster: Cluster) -> int:
    return sum(1 for one in cluster.get("/v1/notices")["notices"] if one["key"] == "drained" and one.get("credit"))


def after_declaring_again(cluster: Cluster) -> int:
    cluster.declare([DELETED])
    return level("deleted", "a")(cluster)


READINGS = [
    *(Reading(f"slow key {key[:12]}", level("slow", key), 899 - 10 * i, CHUNK) for i, key in enumerate(KEYS)),
    *(Reading(f"strict key {key[:12]}", level("strict-keys", key), 899 - 10 * i) for i, key in enumerate(KEYS)),
    Reading("slow key never seen", level("slow", "unseen"), 1000, ALLOWANCE),
    Reading("slow key that was busy", level("slow", "busy"), 700, CHUNK),
    Reading("slow key that was reset", level("slow", "reset"), 1000, ALLOWANCE),
    Reading("slow key with an open reservation", level("slow", "open"), 800, CHUNK),
    Reading("slow key with a settled reservation", level("slow", "settled"), 880, CHUNK),
    Reading("limit of few tokens", level("few"), 6, 1),
    Reading("strict limit", level("strict"), 877),
    Reading("request id, repeated", after_repeated_id, 960),
    Reading("strict reservation, open", level("reserved"), 900),
    Reading("strict reservation, settled now", after_settling, 970),
    Reading("key of a limit with classes", level("classes", "a"), 600, CHUNK),
    Reading("low class is kept from the reserve",
            field(0, "BRIGADE.PEEK", "classes", "KEY", "a", "COST", 200, "PRIORITY", "low"), 0),
    Reading("key in debt", debt, -100, CHUNK),
    Reading("key with terms of the file", level("plans", "acme"), 290, CHUNK),
    Reading("key with terms by hand", level("plans", "globex"), 590, CHUNK),
    Reading("key blocked by the file", field(2, "BRIGADE.PEEK", "plans", "KEY", "crawler"), -2),
    Reading("key blocked by hand", field(2, "BRIGADE.PEEK", "plans", "KEY", "mallory"), -2),
    Reading("blocked limit", field(2, "BRIGADE.PEEK", "blocked"), -2),
    Reading("key of a lowered limit", level("lowered", "a"), 300, CHUNK),
    Reading("key of a deleted limit", after_declaring_again, 700, CHUNK),
    Reading("CL.THROTTLE key", field(2, *THROTTLE, 0), 750, CHUNK),
    Reading("monthly quota of a key", level("monthly", "a"), 640, CHUNK, later=1000),
    Reading("yearly strict quota", level("yearly"), 630, later=1000),
    Reading("key with a plan of the file", level("tiers", "acme"), 4400, 250),
    Reading("key with a plan by hand", level("tiers", "globex"), 4300, 250),
    Reading("key with the plan of a prefix", level("tiers", "trial-1"), 80, 10),
    Reading("key with the terms of a prefix", level("tiers", "partner-1"), 2200, 150),
    Reading("key in an exempt range", field(0, "BRIGADE.PEEK", "tiers", "KEY", "10.1.2.3", "COST", 9000), 1),
    Reading("key exempt by hand", field(0, "BRIGADE.PEEK", "tiers", "KEY", "monitor", "COST", 9000), 1),
    Reading("key in a blocked range", field(2, "BRIGADE.PEEK", "tiers", "KEY", "2001:db8::1"), -2),
    Reading("key that has yet to move to its pattern", level("regrouped", "trial-1"), 300, CHUNK),
    Reading("banned key", is_refused_as("banned", "logins", "mallory"), 1),
    Reading("banned CL.THROTTLE key", field(0, "CL.THROTTLE", "banned", *THROTTLE[2:], 1), 1),
    Reading("quota in a time zone", level("billed", "Zoë 東京"), 620, later=1000),
    Reading("use of a key, by its text", left_by_usage, 620, later=1000),
    Reading("quarterly quota", level("quarterly", "a"), 610, ALLOWANCE, later=1000),
    Reading("hourly quota", level("hourly", "a"), 930, later=1000),
    Reading("use in the previous window", usage("hourly", "a", "previous"), 410),
    Reading("overage", usage("sold", "over", "overage"), 150),
    Reading("credit that was used", usage("sold", "prepaid", "credit_used"), 100),
    Reading("top-up, repeated", after_repeated_top_up, 200),
    Reading("quota, credit and overage that are left", level("sold", "prepaid"), 400, later=1400),
    Reading("use of an exempt key", usage("sold", "staff", "used"), 9000),
    Reading("quota with a billing day", level("sold", "tokyo"), 780, later=1200),
    Reading("end of a key's own window", window_end, 1915),
    Reading("notices of a key", noticed_percents, 150),
    Reading("layers below a block", after_unblocking, 7000, later=5000),
    Reading("key of a regional limit", level("regional", "a"), 570, CHUNK),
    Reading("ban that follows an ended one", hours_of_next_ban, 2),
    Reading("key on a trial", level("metered", "trying"), 5890, later=2000),
    Reading("key with a next plan", level("metered", "leaving"), 5780, later=2000),
    Reading("key with an imported plan", level("metered", "imported"), 1670, later=2000),
    Reading("key blocked in all limits", field(2, "BRIGADE.PEEK", "metered", "KEY", "unpaid"), -2),
    Reading("use of a forgotten key", use_without_text, 440),
    Reading("notice of the end of credit", credit_notices, 1),
    Reading("protected limit", lambda cluster: cluster.answered("DELETE", "/v1/limits/metered").status, 409),
    Reading("error of a quota's open reservation", usage("metered", "open", "error"), 300),
    Reading("quota's reservation, settled now", after_settling_quota, 880),
    Reading("named call, reported now", after_report("undecided", 30), 970),
    Reading("named call, reported again", after_report("reported", 40), 960),
    Reading("check with an id, repeated", after_named_check, 999),
    Reading("quota of a call that could wait", level("waited", "a"), 540, ALLOWANCE, later=1000),
    Reading("paused limit", is_refused_as("paused", "partner"), 1),
    Reading("paused key", is_refused_as("paused", "waited", "paused"), 1),
    Reading("one owner for all limits of a key", has_one_owner, 1),
    Reading("limit with ceilings admits", serves("servers"), 1),
    Reading("limit without a rate admits", serves("rateless"), 1),
    Reading("key with a default burst", level("no-burst", "a"), 6, 1),
    Reading("plan with a default burst", level("no-burst", "acme"), 43, 3),
    Reading("override with a default burst", level("no-burst", "globex"), 22, 2),
    Reading("key that a client has reset", level("forgiving", "forgiven"), 900, CHUNK),
    Reading("strict key that a client has reset", level("strict-forgiving", "forgiven"), 900),
    Reading("banned key before a client's reset", is_refused_as("banned", "forgiving", "locked"), 1),
    Reading("banned key after a client's reset", after_client_reset, 1000),
    Reading("slow key spent at a guest", level("slow", "at-guest"), 930, CHUNK),
    Reading("bill of a call at a guest", usage("metered", "at-guest", "used"), 70),
    Reading("guest's reservation, settled now", after_settling_for_guest, 970),
    Reading("key of a sliding window", level("sliding", "a"), 3),
    Reading("wait for a sliding window", hours_to_wait("sliding", "KEY", "a", "COST", 4), 24),
    Reading("plan of a sliding window", level("sliding", "acme"), 20),
    Reading("sliding window with a settled reservation", level("sliding", "settled"), 4),
    Reading("sliding window of a request that another limit refused", level("sliding", "refused"), 10),
    Reading("wait for a sliding window without keys", hours_to_wait("sliding-whole", "COST", 3), 24),
    Reading("open slot", is_refused_as("no_slot", "jobs", "a"), 1),
    Reading("key with slots admits", serves("slots", "KEY", "acme"), 1),
    Reading("adaptive slots admit", serves("adapting"), 1),
    Reading("adaptive rate admits", serves("adapting-rate"), 1),
    Reading("shared limit admits", serves("shared"), 1),
    Reading("limit with predict admits", serves("predicted"), 1),
    Reading("hot key admits", serves("quick", "KEY", "hot"), 1),
    Reading("limit with karma admits", serves("karma"), 1),
    Reading("limit with on_isolated admits", serves("isolated"), 1),
    Reading("new guest admits", new_guest_admits, 1),
]


def spend_at_guest(cluster: Cluster) -> None:
    """The guest stays, so the logs keep its sessions."""
    cluster.start_guest()
    for limit in ("slow", "metered"):
        cluster.redis("BRIGADE.ACQUIRE", limit, "KEY", "at-guest", "COST", 70, node=GUEST)
    reply = cluster.redis("BRIGADE.ACQUIRE", "metered", "KEY", "of-guest", "COST", 100, "RESERVE", node=GUEST)
    (cluster.folder / "guest-reservation").write_text(reply[4])


def fill(cluster: Cluster) -> list[str]:
    """Brings about what READINGS expects, and returns what the program does not support."""
    def spend(limit: str, key: str, cost: int, *more: object) -> Any:
        return cluster.redis("BRIGADE.ACQUIRE", limit, *(("KEY", key) if key else ()), "COST", cost, *more)

    unsupported = [f"limit {{{limit}}}" for limit in cluster.declare(STORED_LIMITS)]
    time.sleep(2)
    for target, terms in STORED_OVERRIDES:
        if cluster.http("PUT", f"/v1/overrides/{target}", terms | {"author": "ann", "reason": "a sale"}).status != 200:
            unsupported.append(f"override {target}")
    unsupported += [request for request, body in SUPPORT_REQUESTS if cluster.answered(*request.split(), body).status != 200]
    for key, cost in [("trying", 110), ("leaving", 220), ("imported", 330), ("former", 440), ("drained", 1050)]:
        spend("metered", key, cost)
    cluster.http("POST", "/v1/forget?key=former", {"force": True})
    for i, key in enumerate(KEYS):
        spend("slow", key, 100 + 10 * i)
        spend("strict-keys", key, 100 + 10 * i)
    for limit, key, cost in [("slow", "reset", 500), ("few", "", 4), ("strict", "", 123), ("classes", "a", 400),
                             ("plans", "acme", 110), ("plans", "globex", 110), ("lowered", "a", 200),
                             ("deleted", "a", 300), ("monthly", "a", 360), ("yearly", "", 370),
                             ("tiers", "acme", 600), ("tiers", "globex", 700), ("tiers", "trial-1", 120),
                             ("tiers", "partner-1", 800), ("regrouped", "trial-1", 200), ("billed", "Zoë 東京", 380),
                             ("anniversary", "a", 100), ("logins", "mallory", 600), ("logins", "mallory", 600)]:
        spend(limit, key, cost)
    cluster.http("POST", "/v1/credit", TOP_UP)
    for limit, key, cost in [("sold", "over", 1150), ("sold", "prepaid", 1100), ("sold", "staff", 9000), ("sold", "tokyo", 420),
                             ("hourly", "a", 410), ("quarterly", "a", 390), ("regional", "a", 430), *[("growing", "mallory", 600)] * 2,
                             ("no-burst", "a", 4), ("no-burst", "acme", 7), ("no-burst", "globex", 8), ("forgiving", "forgiven", 600),
                             ("strict-forgiving", "forgiven", 600), *[("forgiving", "locked", 600)] * 2,
                             ("sliding", "a", 4), ("sliding", "acme", 30), ("sliding-whole", "", 8)]:
        spend(limit, key, cost)
    spend("debts", "a", 1100, "CHARGE")
    cluster.redis(*THROTTLE, 250)
    cluster.redis("CL.THROTTLE", "banned", *THROTTLE[2:], 1, "BLOCK", 10 * YEAR_MS)
    cluster.http("POST", "/v1/reset", {"limit": "slow", "key": "reset"})
    cluster.http("DELETE", "/v1/limits/deleted")
    cluster.declare(["name: lowered, per: key, rate: 1/365d, burst: 500",
                     f"name: regrouped, per: key, {SLOW}, match: [{{prefix: trial-, rate: 1/365d, burst: 500}}]"])

    cluster.set_clock(cluster.now() + datetime.timedelta(hours=1))
    for name in NODES:  # what came so far moves from RocksDB's log into its tables
        cluster.stop(signal.SIGTERM, name)
        cluster.start(name)

    for key in KEYS:
        spend("slow", key, 1)
        spend("strict-keys", key, 1)
    for _ in range(300):
        spend("slow", "busy", 1)
    spend("hourly", "a", 70)
    spend("jobs", "a", 1)
    spend("slow", "open", 200, "RESERVE")
    cluster.redis("BRIGADE.SETTLE", spend("slow", "settled", 500, "RESERVE")[4], 120)
    spend("ids", "", 40, "ID", "order-1")
    spend("reserved", "", 100, "RESERVE", "ID", "order-2")
    (cluster.folder / "reservation").write_text(spend("metered", "open", 300, "RESERVE")[4])
    for call in ("undecided", "reported"):
        spend("metered", call, 100, "CALL", call)
    report(cluster, "reported", 40)
    after_named_check(cluster)
    spend("waited", "a", 460, "WAIT", 1000, "CALL", "waited")
    for limit in ("forgiving", "strict-forgiving"):
        cluster.redis("BRIGADE.RESET", limit, "KEY", "forgiven")
        spend(limit, "forgiven", 100)
    spend("sliding", "a", 3)
    cluster.redis("BRIGADE.SETTLE", spend("sliding", "settled", 6, "RESERVE")[4], 1)
    cluster.redis("BRIGADE.ACQUIREALL", "sliding", "KEY", "refused", "AND", "sliding-whole", "EACH", "COST", 5)
    spend_at_guest(cluster)
    busy_until = time.monotonic() + 4  # shares, loans, slots and a hot key at every node
    while time.monotonic() < busy_until:
        for node in (*NODES, GUEST):
            for request in ({"limit": "quick", "key": "hot", "cost": 3}, {"limit": "karma"}, {"limit": "isolated"},
                            {"limit": "slots", "key": "acme"}, {"limit": "adapting"}):
                cluster.http("POST", "/v1/acquire", request, node=node)
        time.sleep(0.01)
    return unsupported
