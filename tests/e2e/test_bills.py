"""The rules of a quota's bill, at real nodes: totals decide, any node settles, a repeat is billed once, the application's
report has the last word, `exact` means exact, and notices follow settled use. tests/e2e/audit tries them with the clients."""

import contextlib
import csv
import itertools
import json
import random
import signal
import socket
import subprocess
import urllib.error
import urllib.request

import pytest
from lib.nodes import BRIGADE, PATIENCE, cluster, until
from lib.shifted_clock import ShiftedClock, can_shift

QUOTA = {"per": "key", "window": "month", "burst": 1000, "overage": 500, "notify_at": ["80%", "100%"],
         "plans": {"free": {"burst": 100, "overage": 0}, "business": {"burst": 10_000, "overage": 0}}}
MODES = {"strict": {"mode": "strict"}, "plain": {"mode": "shared"}}
PACE = {"name": "pace", "per": "key", "rate": "1/d", "burst": 2}
LIMITS = json.dumps({"limits": [PACE, *({"name": name, **QUOTA, **mode, "overdraft": "charge"} for name, mode in MODES.items())]})
NAMES = (f"name{number}" for number in itertools.count())
MINUTE = 60_000

both_quotas = pytest.mark.parametrize("limit", MODES)


class Rejected(Exception):
    """Its text begins with the HTTP status or the Redis error."""


class Door:
    """Asks each time another node. It repeats only what the node says has not happened, or what is safe to repeat."""

    def __init__(self, nodes, token=None):
        self.nodes, self.token = itertools.cycle(nodes), token

    def ask(self, *request, again, node=None):
        def attempt():
            try:
                return [self.send(node or next(self.nodes), *request)]
            except Rejected as error:
                if str(error).startswith(again):
                    return None
                raise

        return until(attempt, f"{request} is answered")[0]


class Http(Door):
    invalid, forbidden, conflict = "^400", "^403", "^409"

    def send(self, node, path, body):
        headers = {"Authorization": f"Bearer {self.token}"} if self.token else {}
        try:
            reply = urllib.request.urlopen(urllib.request.Request(f"http://{node.http}{path}", json.dumps(body).encode(), headers),
                                           timeout=PATIENCE)
        except urllib.error.HTTPError as error:
            reply = error
        with reply:
            answer = json.load(reply)
        if reply.status not in (200, 429):
            raise Rejected(f"{reply.status} {answer['error']['code']} {answer['error']['message']}")
        return answer

    def decide(self, body):
        return self.ask("/v1/acquire", body, again=("503 no_rights", "503 overloaded"))

    def acquire(self, limit, key, cost=1, **more):
        return self.decide({"limit": limit, "key": key, "cost": cost, **more})

    def acquire_all(self, *parts):
        return self.decide({"all": parts})

    def settle(self, decision, cost):
        return self.ask("/v1/settle", {"reservation": decision["reservation"], "cost": cost}, again="503",
                        node=next(self.nodes))["refunded"]  # at another node, a retry may be a conflict

    def used(self, limit, used, **more):
        (result,) = self.ask("/v1/used", {"limit": limit, "used": used, **more}, again="503").values()
        return result


class Resp(Door):
    invalid, forbidden, conflict = "^ERR", "^NOPERM", "^CONFLICT"

    def send(self, node, *words):
        def value():
            kind, text = (line := replies.readline().decode().rstrip())[0], line[1:]
            if kind == "-":
                raise Rejected(text)
            if kind == "*":
                return [value() for _ in range(int(text))]
            if kind == "$":
                return None if text == "-1" else replies.read(int(text) + 2)[:-2].decode()
            return int(text) if kind == ":" else text

        with socket.create_connection(node.redis, PATIENCE) as connection, connection.makefile("rb") as replies:
            for command in [("AUTH", self.token)] * bool(self.token) + [words]:
                lines = [f"*{len(command)}", *(f"${len(str(word))}\r\n{word}" for word in command), ""]
                connection.sendall("\r\n".join(lines).encode())
                reply = value()
            return reply

    @staticmethod
    def options(fields):
        return [word for name, value in fields.items()
                for word in (name.upper().removesuffix("_MS"), value)[:1 if value is True else 2]]

    @staticmethod
    def decision(reply):
        return {"admitted": reply[0] == 1, "reservation": reply[4], "repeated": reply[8:] == [1]}

    def acquire(self, limit, key, cost=1, **more):
        return self.decision(self.ask("BRIGADE.ACQUIRE", limit, "KEY", key, "COST", cost, *self.options(more), again="UNAVAILABLE"))

    def acquire_all(self, *parts):
        words = [word for part in parts for word in ("AND", part["limit"], *self.options(part)[2:])]
        reply = self.ask("BRIGADE.ACQUIREALL", *words[1:], again="UNAVAILABLE")
        return {"admitted": reply[0] == 1, "retry_after_ms": reply[1], "refused_by": reply[2], "results": [*map(self.decision, reply[4])]}

    def settle(self, decision, cost):
        return self.ask("BRIGADE.SETTLE", decision["reservation"], cost, again=("TRYAGAIN", "UNAVAILABLE"), node=next(self.nodes))[0]

    def used(self, limit, used, **more):
        return self.ask("BRIGADE.USED", limit, used, *self.options(more), again=("UNAVAILABLE", "UNCERTAIN"))


@pytest.fixture(scope="module")
def nodes(shared_nodes):
    shared_nodes[0].cli("limit", "apply", "-", stdin=LIMITS)
    return shared_nodes


@pytest.fixture(params=[Http, Resp])
def door(request, nodes):
    return request.param(nodes)


@pytest.fixture
def key():
    return next(NAMES)


@pytest.fixture
def clock(tmp_path, monkeypatch):
    """Of the nodes that the test starts. January is about to end."""
    if not can_shift(BRIGADE):
        pytest.skip("the clock of a static program cannot be shifted")
    shifted = ShiftedClock(tmp_path, "2027-01-31T23:55:00")
    for name, value in shifted.environment.items():
        monkeypatch.setenv(name, value)
    return shifted


def declare(node, mode, **more):
    """A quota of its own for one test."""
    name = next(NAMES)
    node.cli("limit", "apply", "-", stdin=json.dumps({"limits": [{"name": name, **QUOTA, **MODES[mode], **more}]}))
    return name


def line(node, limit, key):
    lines = csv.DictReader(node.cli("usage", limit, "--period", "current", "--csv").splitlines())
    return next((one for one in lines if one["key"] == key), {})


def figures(node, limit, key, *names):
    row = next((one for one in node.get(f"/v1/usage/{limit}")["keys"] if one["key"] == key), {})
    return tuple(row.get(name, 0) for name in names)


def billed(node, limit, key):
    """A bill that claims to be exact."""
    used, error = figures(node, limit, key, "used", "error")
    assert error == 0
    return used


def money(node, limit, key):
    return figures(node, limit, key, "used", "credit_used", "overage", "credit")


def top_up(node, limit, key, *words):
    node.cli("credit", limit, "--key", key, "--id", next(NAMES), *words)


def set_plan(node, key, plan):
    node.cli("plan", "set", key, plan)


def notices(node, limit, key):
    page = until(lambda: not (page := node.get(f"/v1/notices?limit={limit}"))["silent_shards"] and page, "all shards answer")
    return [one for one in page["notices"] if one["key"] == key]


def await_notices(node, limit, key, count):
    found = until(lambda: len(found := notices(node, limit, key)) >= count and found, f"{key} has {count} notices")
    assert len({one["id"] for one in found}) == len(found) == count, found
    return found


# ---- totals decide ----

@both_quotas
def test_overlapping_calls_below_the_quota_use_no_credit_and_no_overage(nodes, door, limit, key):
    top_up(nodes[0], limit, key, "--add", "50")
    calls = [door.acquire(limit, key, 320, reserve=True) for _ in range(4)]
    assert [door.settle(call, 150) for call in calls] == [170] * 4
    assert money(nodes[1], limit, key) == (600, 0, 0, 50)


@both_quotas
@pytest.mark.parametrize("seed", range(6))
def test_credit_and_overage_follow_from_the_total_in_any_order(nodes, limit, key, seed):
    rng, door, running, total = random.Random(seed), Http(nodes), [], 0
    top_up(nodes[0], limit, key, "--add", "150")
    top_up(nodes[0], limit, key, "--add", "100", "--this-window")
    for _ in range(8):
        cost, reserve = rng.randrange(100, 350), rng.random() < 0.8
        if (call := door.acquire(limit, key, cost, reserve=reserve))["admitted"]:
            running += [call] * reserve
            total += cost * (not reserve)
        while running and rng.random() < 0.3:
            door.settle(running.pop(rng.randrange(len(running))), used := rng.randrange(300))
            total += used
    for call in rng.sample(running, len(running)):
        door.settle(call, used := rng.randrange(300))
        total += used
    credit = min(max(total - 1000, 0), 250)
    assert money(nodes[1], limit, key) == (total, credit, min(max(total - 1250, 0), 500), 250 - credit)


def test_totals_decide_for_a_month_that_has_ended(clock):
    with cluster(1, "--shards", "1", limits=LIMITS) as nodes:
        door, (node,) = Resp(nodes), nodes
        for limit, key in itertools.product(MODES, ("credit", "reported")):
            top_up(node, limit, key, "--add", "300", "--this-window")
        calls = [(door.acquire(limit, key, cost, reserve=True), used) for limit in MODES for key, cost, used in (
            ("credit", 1100, 900), ("credit", 100, 350), ("debt", 700, 1000), ("debt", 700, 300))]
        clock.set("2027-02-01T00:00:01")
        until(lambda: figures(node, "strict", "debt", "previous") == (1400,), "February has begun")
        for call, used in calls:
            door.settle(call, used)
        for limit in MODES:
            assert door.used(limit, 1200, call="name", age_ms=2 * MINUTE, key="reported", uncharged=True) == "counted"
            assert [figures(node, limit, key, "previous", "previous_credit_used", "previous_overage", "used", "remaining")
                    for key in ("credit", "debt", "reported")] == [(1250, 250, 0, 0, 1500), (1300, 0, 300, 0, 1500), (1200, 200, 0, 0, 1500)]


@both_quotas
def test_credit_that_one_month_gives_back_replaces_the_overage_of_the_other(clock, limit):
    with cluster(1, "--shards", "1", limits=LIMITS) as nodes:
        door, (node,) = Resp(nodes), nodes
        for key in ("ann", "bob"):
            top_up(node, limit, key, "--add", "300")
        anns, bobs = door.acquire(limit, "ann", 1300, reserve=True), door.acquire(limit, "bob", 1000, reserve=True)
        clock.set("2027-02-01T00:00:01")
        until(lambda: figures(node, limit, "ann", "previous") == (1300,), "February has begun")
        door.acquire(limit, "ann", 1200)
        door.settle(anns, 1000)
        assert money(node, limit, "ann") == (1200, 200, 0, 100)
        later = door.acquire(limit, "bob", 1300, reserve=True)
        door.settle(bobs, 1200)
        door.settle(later, 1000)
        assert figures(node, limit, "bob", "previous", "previous_credit_used", "previous_overage", "credit") == (1200, 200, 0, 100)


@both_quotas
def test_removed_credit_does_not_return_with_a_refund(nodes, door, limit, key):
    assert door.acquire(limit, key, 1000)["admitted"]
    top_up(nodes[0], limit, key, "--add", "1000")
    call = door.acquire(limit, key, 800, reserve=True)
    top_up(nodes[0], limit, key, "--remove", "1000")
    door.settle(call, 50)
    assert figures(nodes[1], limit, key, "used", "credit") == (1050, 0)


@both_quotas
def test_a_refusal_changes_no_bill(nodes, door, limit, key):
    set_plan(nodes[0], key, "business")
    assert door.acquire(limit, key, 6000)["admitted"]
    set_plan(nodes[0], key, "free")
    before = line(nodes[1], limit, key)
    assert [before[name] for name in ("used", "plan", "quota")] == ["6000", "business", "10000"]
    assert not door.acquire(limit, key)["admitted"]
    assert line(nodes[1], limit, key) == before


@both_quotas
def test_use_above_the_estimate_is_charged(nodes, door, limit, key):
    for quota in (limit, declare(nodes[0], limit)):  # with `overdraft: charge`, and by default
        door.settle(door.acquire(quota, key, 50, reserve=True), 1200)
        assert figures(nodes[1], quota, key, "used", "overage", "remaining") == (1200, 200, 300)


@both_quotas
def test_use_above_the_estimate_that_is_not_charged_is_noted(nodes, limit, key):
    door, lenient = Http(nodes[:1]), declare(nodes[0], limit, overdraft="free")
    for _ in range(3):
        door.settle(door.acquire(lenient, key, 50, reserve=True), 400)
    assert figures(nodes[1], lenient, key, "used", "overage", "remaining") == (1200, 0, 1350)
    assert "overdraft" in nodes[1].cli("usage", lenient)


# ---- the owner keeps the call ----

def test_any_node_settles_after_restarts_and_a_crash():
    keys = [f"key{number}" for number in range(6)]
    with cluster(3, "--shards", "3", limits=LIMITS) as nodes:
        def reserve(limits, cost):
            return [(door, door.acquire(limit, key, cost, reserve=True))
                    for door in (Http(nodes), Resp(nodes)) for limit in limits for key in keys]

        calls = reserve(MODES, 400)
        for node in nodes:
            until(lambda node=node: node.run("health", "--cluster")[0] == 0, "a node may stop")
            assert node.end() == 0
            node.start()
            node.await_ready()
        for door, call in calls:
            next(door.nodes)
            assert door.settle(call, 2) == 398
            with pytest.raises(Rejected, match=door.conflict):
                door.settle(call, 0)
        assert {billed(nodes[0], limit, key) for limit in MODES for key in keys} == {4}

        calls = reserve(["strict"], 400)
        nodes[0].end(signal.SIGKILL)
        for door, call in calls:
            type(door)(nodes[1:]).settle(call, 600)
        assert {figures(nodes[1], "strict", key, "used", "error", "overage") for key in keys} == {(1204, 0, 204)}


# ---- a repeat is billed once ----

def test_a_repeat_pays_its_rate_and_is_never_refused_by_its_quota(nodes, door, key):
    def attempt():
        return door.acquire_all({"limit": "pace", "key": key}, {"limit": "strict", "key": key, "cost": 1400, "id": "job", "call": next(NAMES)})

    answers = [attempt() for _ in range(4)]
    assert [one["admitted"] for one in answers] == [True, True, False, False]
    assert [one["results"][1].get("repeated", False) for one in answers] == [False, True, True, True]
    for refusal in answers[2:]:
        assert refusal["refused_by"] == "pace" and 0 < refusal["retry_after_ms"] < 25 * 60 * MINUTE
    assert until(lambda: figures(nodes[1], "strict", key, "used", "error") == (1400, 0), "the job is billed once")


def test_http_tells_a_repeat_without_a_name(nodes, key):
    assert [Http(nodes).acquire("strict", key, 5, id="job").get("repeated", False) for _ in range(2)] == [False, True]


def test_a_larger_cost_under_the_same_id_is_an_error(nodes, door, key):
    assert door.acquire("strict", key, 5, id="job")["admitted"]
    with pytest.raises(Rejected, match=f"{door.invalid}|{door.conflict}"):
        door.acquire("strict", key, 6, id="job")
    assert door.acquire("strict", key, 4, id="job")["admitted"]
    assert billed(nodes[1], "strict", key) == 5


def test_an_id_counts_anew_only_after_a_full_refund(nodes, door, key):
    first = door.acquire("strict", key, 50, reserve=True, id="job")
    door.settle(first, 0)
    second = door.acquire("strict", key, 50, reserve=True, id="job", call=next(NAMES))
    assert second["admitted"] and not second.get("repeated")
    with pytest.raises(Rejected):
        door.settle(first, 0)
    assert door.settle(second, 40) == 10
    assert door.acquire("strict", key, 50, reserve=True, id="job", call=next(NAMES))["repeated"]
    assert billed(nodes[1], "strict", key) == 40


def test_the_reservation_of_a_repeat_settles_the_same_call(nodes, door, key):
    first, second = (door.acquire("strict", key, 50, reserve=True, id="job") for _ in range(2))
    assert door.settle(second, 20) == 30
    with pytest.raises(Rejected, match=door.conflict):
        door.settle(first, 10)
    assert billed(nodes[1], "strict", key) == 20


# ---- the application has the last word ----

@pytest.mark.parametrize("reserve", [{}, {"reserve": True}])
@pytest.mark.parametrize("used", [0, 20, 50, 1200])
@pytest.mark.parametrize("order", ["acquire report report", "report report", "report acquire report"])
def test_a_strict_quota_bills_what_is_reported_once(nodes, door, key, order, used, reserve):
    name = next(NAMES)
    for step in order.split():
        if step == "acquire":
            door.acquire("strict", key, 50, call=name, **reserve)
        else:
            assert door.used("strict", used, call=name, age_ms=0, key=key, cost=50) == "counted"
    assert figures(nodes[1], "strict", key, "used", "error", "overage") == (used, 0, max(used - 1000, 0))


def test_a_late_first_attempt_takes_nothing(nodes, door, key):
    assert door.used("strict", 20, call="late", age_ms=0, key=key, cost=50) == "counted"
    door.acquire_all({"limit": "pace", "key": key}, {"limit": "strict", "key": key, "cost": 50, "call": "late", "reserve": True})
    assert billed(nodes[1], "strict", key) == 20


@pytest.mark.parametrize("used", [0, 20, 70])
@pytest.mark.parametrize("reports_first", [False, True])
def test_a_report_and_a_settlement_bill_once_in_either_order(nodes, door, key, used, reports_first):
    name = next(NAMES)
    call = door.acquire("strict", key, 50, reserve=True, call=name)
    if reports_first:
        assert door.used("strict", used, call=name, age_ms=0, key=key, cost=50) == "counted"
    try:
        door.settle(call, used)
    except Rejected as error:
        assert reports_first and str(error).startswith(door.conflict[1:])
    assert door.used("strict", used, call=name, age_ms=0, key=key, cost=50) == "counted"
    assert billed(nodes[1], "strict", key) == used


def test_a_report_admits_nothing_and_counts_a_call_that_was_refused_too_late(nodes, door, key):
    assert door.acquire("strict", key, 1500)["admitted"]
    assert not door.acquire("strict", key, 50, call="late")["admitted"]
    assert door.used("strict", 50, call="late", age_ms=0, key=key, cost=50) == "counted"
    assert billed(nodes[1], "strict", key) == 1550
    assert not door.acquire("strict", key)["admitted"]


def test_a_name_belongs_to_one_limit_and_key(nodes, door, key):
    other_key, other_limit = next(NAMES), declare(nodes[0], "strict")
    door.acquire("strict", key, 50, call="same")
    door.used("strict", 7, call="same", age_ms=0, key=other_key, cost=50)
    door.used(other_limit, 9, call="same", age_ms=0, key=key, cost=50)
    assert [billed(nodes[1], *where) for where in (("strict", key), ("strict", other_key), (other_limit, key))] == [50, 7, 9]


@pytest.mark.parametrize(("steps", "bill"), [
    ("a served:a", 50), ("served:a b", 50), ("served:a served:b a b", 50), ("a b served:a served:b", 50),
    ("a unserved:a", 0), ("a unserved:a b", 50), ("unserved:a b a", 50),
    ("a b unserved:a", 50), ("a b unserved:b", 50), ("a unserved:b", 50)])
def test_the_attempts_of_one_id_are_billed_once_if_any_was_served(nodes, door, key, steps, bill):
    """A letter is the acquire of the attempt with that name. One that is admitted and not reported was served."""
    for *report, name in (step.split(":") for step in steps.split()):
        if report:
            door.used("strict", 50 * (report == ["served"]), call=name, age_ms=0, key=key, cost=50, id="job")
        else:
            door.acquire("strict", key, 50, call=name, id="job")
    assert billed(nodes[1], "strict", key) == bill


@both_quotas
def test_a_report_that_is_too_old_is_not_counted(nodes, door, limit, key):
    assert door.used(limit, 20, call="old", age_ms=11 * MINUTE, key=key, uncharged=True) == "uncounted"
    assert figures(nodes[1], limit, key, "used") == (0,)


def test_a_plain_quota_counts_only_reports_of_calls_that_took_nothing(nodes, door, key):
    assert door.acquire("plain", key, 50, call="sent")["admitted"]
    for name in ("sent", "unknown"):
        assert door.used("plain", 50, call=name, age_ms=0, key=key, cost=50) == "uncounted"
    assert figures(nodes[1], "plain", key, "used") == (50,)
    assert door.used("plain", 1100, call="unsent", age_ms=0, key=key, cost=50, uncharged=True) == "counted"
    assert figures(nodes[1], "plain", key, "used", "overage") == (1150, 150)


def test_a_plain_quota_does_not_bill_an_unserved_call_as_exact(nodes, door, key):
    assert door.acquire("plain", key, 50, call="sent")["admitted"]
    door.used("plain", 0, call="sent", age_ms=0, key=key, cost=50)
    used, error = figures(nodes[1], "plain", key, "used", "error")
    assert used <= error


def test_a_rate_takes_a_name_and_no_report(door, key):
    assert door.used("pace", 2, call="first", age_ms=0, key=key, uncharged=True) == "no_quota"
    assert [door.acquire("pace", key, call="second")["admitted"] for _ in range(3)] == [True, True, False]


def test_only_a_name_makes_a_redis_reply_longer(nodes, key):
    def ask(*words):
        return Resp(nodes).ask(*words, again="UNAVAILABLE")

    for limit in MODES:
        assert [len(ask("BRIGADE.ACQUIRE", limit, "KEY", key, *more)) for more in ((), ("REASON",), ("CALL", "a"))] == [5, 8, 9]
    assert [len(ask("BRIGADE.ACQUIRE", "strict", "KEY", key, "ID", "job")) for _ in range(2)] == [5, 5]
    for more, lengths in (((), [8, 8]), (("CALL", "b", "EACH"), [8, 9]), (("EACH", "CALL", "c"), [9, 9])):
        reply = ask("BRIGADE.ACQUIREALL", "plain", "AND", "strict", *(more or ["EACH"]), "KEY", key)
        assert len(reply) == 7 and [len(one) for one in reply[4]] == lengths


@pytest.mark.parametrize("wrong", [
    {"used": -1}, {"used": "much"}, {"used": 1e30}, {"call": None}, {"call": ""}, {"call": "x" * 129}, {"age_ms": None},
    {"age_ms": -1}, {"age_ms": "old"}, {"key": None}, {"cost": -1}, {"reserve": True}], ids=lambda wrong: str(wrong)[:20])
def test_a_bad_report_is_an_error_and_counts_nothing(nodes, door, key, wrong):
    fields = {"limit": "strict", "used": 5, "call": "name", "age_ms": 0, "key": key}
    with pytest.raises(Rejected, match=door.invalid):
        door.used(**{name: value for name, value in (fields | wrong).items() if value is not None})
    assert billed(nodes[1], "strict", key) == 0
    assert door.used(**fields) == "counted"


def test_a_long_name_and_an_unknown_limit_are_errors(nodes, door, key):
    with pytest.raises(Rejected, match=door.invalid):
        door.acquire("strict", key, call="x" * 129)
    with pytest.raises(Rejected, match="^(404 unknown_limit|ERR)"):
        door.used("nosuch", 5, call="name", age_ms=0, key=key)
    assert door.acquire("strict", key, call="x" * 128)["admitted"]
    assert billed(nodes[1], "strict", key) == 1


def test_reports_obey_permissions_and_belong_to_their_user(tmp_path):
    def user(name, *rights):
        return subprocess.run([BRIGADE, "user", "new", name, users, "--may", *rights], capture_output=True, text=True,
                              check=True).stdout.strip()

    users = tmp_path / "users.yaml"
    users.write_text("anonymous: [operate]\nusers:\n")
    shop, other = user("shop", "decide"), user("other", "decide")
    barred = [user("reader", "read"), user("eu", "decide", "--keys", "eu:*"), user("web", "decide", "--limits", "plain")]
    with cluster(1, "--users", str(users), "--shards", "1", limits=LIMITS) as nodes:
        for kind, key in ((Http, "ann"), (Resp, "bob")):
            report = {"call": "name", "age_ms": 0, "key": key, "cost": 50}
            assert kind(nodes, shop).acquire("strict", key, 50, call="name")["admitted"]
            for token in barred:
                with pytest.raises(Rejected, match=kind.forbidden):
                    kind(nodes, token).used("strict", 7, **report)
            kind(nodes, other).used("strict", 0, **report)
            assert billed(nodes[0], "strict", key) == 50
            kind(nodes, shop).used("strict", 20, **report)
            assert billed(nodes[0], "strict", key) == 20


# ---- `exact` means exact ----

@both_quotas
def test_a_reservation_is_an_error_until_it_is_settled(nodes, door, limit, key):
    own = declare(nodes[0], limit)
    door.acquire(own, key, 7)
    call = door.acquire(own, key, 500, reserve=True)
    assert [line(nodes[1], own, key)[name] for name in ("used", "error")] == ["507", "500"]
    assert not nodes[1].get(f"/v1/usage/{own}")["exact"]
    door.settle(call, 2)
    assert billed(nodes[1], own, key) == 9 and nodes[1].get(f"/v1/usage/{own}")["exact"]


def test_what_a_crash_leaves_open_is_not_billed_as_exact():
    waits = {"name": "waits", "per": "key", "rate": "12/h", "burst": 1, "queue": {"max_wait": "10m"}}
    with cluster(3, "--shards", "1", limits=LIMITS) as nodes:
        nodes[0].cli("limit", "apply", "-", stdin=json.dumps({"limits": [waits]}))
        leader = nodes[0].get("/v1/shards")["shards"][0]["leader"]
        asked, survivor, owner = sorted(nodes, key=lambda node: node.name == leader)
        call = Http([survivor]).acquire("plain", "reserves", 500, reserve=True)
        assert Http([asked]).acquire("waits", "unserved")["admitted"]
        with socket.create_connection(asked.redis, PATIENCE) as connection:
            connection.sendall(b"BRIGADE.ACQUIREALL waits WAIT 600000 AND plain COST 300 AND strict COST 300 EACH KEY unserved\r\n")
            until(lambda: 'brigade_waiting_requests{limit="waits"} 1' in asked.get("/metrics"), "the request waits")
            asked.end(signal.SIGKILL)
        asked.start()
        asked.await_ready()
        owner.end(signal.SIGKILL)
        try:
            Http([survivor]).settle(call, 2)
        except Rejected as error:
            assert str(error).startswith(("404", "409"))
        for limit, key, truth in (("plain", "reserves", 2), ("plain", "unserved", 0), ("strict", "unserved", 0)):
            used, error = figures(survivor, limit, key, "used", "error")
            assert abs(used - truth) <= error, (limit, key)


def test_a_call_that_is_open_in_a_backup_stays_in_the_error(tmp_path):
    with cluster(1, limits=LIMITS) as (node,):
        calls = {limit: Http([node]).acquire(limit, "ann", 500, reserve=True) for limit in MODES}
        node.cli("backup", str(tmp_path / "backup"))
    with cluster(1) as (node,):
        node.cli("restore", str(tmp_path / "backup"))
        for limit, call in calls.items():
            with contextlib.suppress(Rejected):
                assert Http([node]).settle(call, 2) == 0
            assert figures(node, limit, "ann", "used", "error") == (500, 500)


# ---- notices follow settled use ----

@both_quotas
def test_a_larger_quota_arms_the_thresholds_that_are_no_longer_reached(nodes, door, limit, key):
    set_plan(nodes[0], key, "free")
    door.acquire(limit, key, 100)
    await_notices(nodes[1], limit, key, 2)
    set_plan(nodes[0], key, "business")
    for cost in (7000, 1000, 1000, 900):
        assert door.acquire(limit, key, cost)["admitted"]
    assert [(one["percent"], one["used"], one["quota"]) for one in await_notices(nodes[1], limit, key, 4)] == [
        (80, 100, 100), (100, 100, 100), (80, 8100, 10_000), (100, 10_000, 10_000)]


@both_quotas
def test_credit_that_runs_out_gives_one_notice_for_each_top_up(nodes, limit, key):
    door, own = Http(nodes), declare(nodes[0], limit, notify_at=["credit"])
    door.acquire(own, key, 1000)
    for count, costs in enumerate(((60, 40, 10, 10), (100, 10)), 1):
        top_up(nodes[0], own, key, "--add", "100")
        for cost in costs:
            assert door.acquire(own, key, cost)["admitted"]
        found = await_notices(nodes[1], own, key, count)
    assert [one["used"] for one in found] == [1100, 1220]


@both_quotas
def test_an_open_reservation_gives_no_notice(nodes, door, limit, key):
    door.settle(door.acquire(limit, key, 900, reserve=True), 400)
    door.settle(door.acquire(limit, key, 600, reserve=True), 450)
    assert [(one["percent"], one["used"]) for one in await_notices(nodes[1], limit, key, 1)] == [(80, 850)]


@both_quotas
@pytest.mark.parametrize("member", MODES)
def test_a_request_that_another_quota_refuses_gives_no_notice(nodes, limit, member, key):
    door, small = Http(nodes), declare(nodes[0], member, burst=500, overage=0)
    answers = [door.acquire_all({"limit": limit, "key": key, "cost": cost}, {"limit": small, "key": key, "cost": cost}) for cost in (400, 500)]
    assert [one["admitted"] for one in answers] == [True, False]
    until(lambda: figures(nodes[1], limit, key, "used", "error") == (400, 0), "the refused request is refunded")
    door.acquire(limit, key, 450)
    assert [(one["percent"], one["used"]) for one in await_notices(nodes[1], limit, key, 1)] == [(80, 850)]
