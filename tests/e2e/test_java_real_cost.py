"""The Java client and its filter count a call's real cost: after failures and refusals, in long calls and in outages. So do their headers."""

import contextlib
import dataclasses
import email.message
import http.client
import itertools
import pathlib
import subprocess
import time
import urllib.parse
from collections.abc import Iterator

import pytest
from lib.decisions import decided, peek
from lib.faulty_relay import Exchange, Relays
from lib.frameworks import INSTALLED, REASON
from lib.held_service import answers, begin_visit, end_visit
from lib.nodes import HOST, Node, cluster, free_ports, until
from pool_sites import start_java
from test_billing_shops import ENVIRONMENT, billed

pytestmark = pytest.mark.skipif(not INSTALLED["java"], reason=REASON)

LIMITS = """limits:
  - {name: strict, per: key, window: year, burst: 10000, mode: strict}
  - {name: shared, per: key, window: year, burst: 10000, mode: shared}
  - {name: daily, per: key, rate: 10/d, burst: 10000}
  - {name: free, per: key, rate: 10/d, burst: 10000, overdraft: free}
  - {name: pace, per: key, rate: 10000/m}
  - {name: sliding, per: key, rate: 10000/30m, window: sliding}
  - {name: brief, per: key, rate: 4/2s, window: sliding}
  - {name: few, per: key, window: year, burst: 2}
  - {name: once, per: key, rate: 1/d}
  - {name: hundred, per: key, rate: 1/d, burst: 100}
  - {name: slot, per: key, in_flight: 1, hold: 2s}
  - {name: tiered, per: key, rate: 100/m, keys: {slow: {rate: 10/d, burst: 10}}}
  - {name: closed, per: key, rate: 0, keys: {fast: {rate: 10/50m, burst: 10}}}
  - {name: planned, per: key, rate: 0, keys: {small: {rate: 2/d}, large: {rate: 5/d}}}
"""
SERVERS = {"tomcat": "org.springframework.boot.tomcat.autoconfigure.servlet.TomcatServletWebServerAutoConfiguration",
           "jetty": "org.springframework.boot.jetty.autoconfigure.servlet.JettyServletWebServerAutoConfiguration"}
PROPERTIES = {"x-ratelimit-unix": "true", "skip": "/,/async,/call,/manual,/counts",
              "limits[0].name": "hundred", "limits[0].key": "header:X-Key", "limits[1].name": "daily", "limits[1].key": "header:X-Key",
              "limits[1].suffix": "-tokens", "limits[2].name": "few", "limits[2].key": "header:X-Key", "limits[2].headers": "false"}
NAMES = (f"name{i}" for i in itertools.count())
OTHERS = ["5000", "7"]  # Limit and Reset of the sets that the site's handler writes


@dataclasses.dataclass
class Site:
    """One test's view of the site, with a client and a key of its own."""

    port: int
    log: pathlib.Path
    relays: Relays
    client: str = dataclasses.field(default_factory=NAMES.__next__)
    key: str = dataclasses.field(default_factory=NAMES.__next__)
    local: str | None = None

    def begin(self, path: str = "/", **query: object) -> http.client.HTTPConnection:
        words = {"client": self.client, "nodes": self.relays.addresses[0], "key": self.key, "local": self.local, **query}
        return begin_visit(self.port, f"{path}?{urllib.parse.urlencode({name: value for name, value in words.items() if value is not None})}",
                           {"X-Key": self.key})

    def ask(self, path: str = "/", **query: object) -> tuple[int, email.message.Message, str]:
        with contextlib.closing(self.begin(path, **query)) as visit:
            reply = visit.getresponse()
            try:
                return reply.status, reply.headers, reply.read().decode()
            except (http.client.IncompleteRead, ConnectionError):  # a stream that breaks
                return reply.status, reply.headers, ""

    def served(self, times: int, path: str = "/", **query: object) -> int:
        return [self.ask(path, **query)[0] for _ in range(times)].count(200)

    def heard(self, *words: str) -> list[Exchange]:
        return [one for one in self.relays.exchanges if all(f"\r\n{word}\r\n".encode() in one.command for word in words)]

    def meet(self, limits: str) -> None:
        """Lets the client learn these limits, with another key."""
        assert self.ask(limits=limits, key=next(NAMES))[0] == 200

    def unsettled(self) -> int:
        return int(self.ask("/counts")[2])


@pytest.fixture(scope="module")
def node() -> Iterator[Node]:
    with cluster(1, "--shards", "1", limits=LIMITS) as (one,):
        until(lambda: all(peek(one, limit, "first")[0] for limit in ("strict", "shared", "daily", "sliding", "slot")), "the limits are served")
        yield one


@contextlib.contextmanager
def serving(server: str, node: Node, folder: pathlib.Path) -> Iterator[tuple[int, pathlib.Path]]:
    (port,) = free_ports(1)
    command = [*start_java.compiled(["../java_cost_site/CostSite.java"], folder, "jetty" if server == "tomcat" else "tomcat"),
               "brigade.CostSite", SERVERS[server], f"--server.port={port}", f"--server.address={HOST}", "--brigade.timeout-ms=60000",
               "--brigade.nodes={}:{}".format(*node.redis), *(f"--brigade.filter.{name}={value}" for name, value in PROPERTIES.items())]
    with (folder / "log").open("w") as log:
        process = subprocess.Popen(command, cwd=folder, stdout=log, stderr=log, env=ENVIRONMENT)
        try:
            until(lambda: process.poll() is not None or answers(port, "/"), f"{server} is up")
            assert process.poll() is None, (folder / "log").read_text()
            yield port, folder / "log"
        finally:
            process.kill()
            process.wait()


@pytest.fixture(scope="module")
def tomcat(node: Node, tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[int, pathlib.Path]]:
    with serving("tomcat", node, tmp_path_factory.mktemp("tomcat")) as one:
        yield one


@pytest.fixture(scope="module")
def jetty(node: Node, tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[int, pathlib.Path]]:
    """Only this one gets route limits, which change what every filter of a process reserves."""
    with serving("jetty", node, tmp_path_factory.mktemp("jetty")) as one:
        yield one


@pytest.fixture
def site(request: pytest.FixtureRequest, node: Node) -> Iterator[Site]:
    with contextlib.closing(Relays([node.redis])) as relays:
        one = Site(*request.getfixturevalue(getattr(request, "param", "tomcat")), relays)
        one.ask(do="pace:30000")
        yield one


on_both = pytest.mark.parametrize("site", SERVERS, indirect=True)
with_routes = pytest.mark.parametrize("site", ["jetty"], indirect=True)


def spent(node: Node, limit: str, key: str) -> int:
    return 10000 - peek(node, limit, key)[1]


def x_set(headers: email.message.Message, suffix: str = "") -> list[str]:
    return [value for name in ("Limit", "Remaining", "Reset") for value in headers.get_all(f"X-RateLimit-{name}{suffix}", [])]


def reservation_in(exchange: Exchange) -> str:
    return exchange.command.split(b"\r\n")[4].decode()


# Failures and refusals

@on_both
@pytest.mark.parametrize("is_known", [False, True])
@pytest.mark.parametrize(("path", "steps"), [("/", "status:503"), ("/", "throw"), ("/", "status:404,throw"), ("/async", "status:500")])
def test_a_failure_costs_only_rates(site: Site, node: Node, path: str, steps: str, is_known: bool) -> None:
    limits = "daily:reserve,sliding,strict,shared"
    if is_known:
        site.meet(limits)
    assert site.ask(path, limits=limits, cost=100, do=steps)[0] >= 500
    assert site.ask(path, limits=limits, cost=7)[0] == 200
    until(lambda: [spent(node, limit, site.key) for limit in ("strict", "shared", "daily", "sliding")] == [7, 7, 107, 107], "only quotas are refunded")


@pytest.mark.parametrize(("steps", "cost"), [("used:30,throw", 30), ("used:30,used:40,status:502", 40), ("flush,throw", 100),
                                             ("used:30,flush,throw", 30), ("used:2000", 2000)])
def test_a_reported_cost_and_a_broken_stream_are_billed(site: Site, node: Node, steps: str, cost: int) -> None:
    site.ask(limits="strict:reserve", cost=100, do=steps)
    until(lambda: site.heard("BRIGADE.SETTLE"), "it is settled")
    assert billed(node, "strict", site.key) == cost


def test_a_serverless_failure_is_refunded_before_its_response(site: Site, node: Node) -> None:
    site.meet("strict")
    assert site.ask(limits="strict", cost=100, serverless=1, do="status:500")[0] == 500
    assert spent(node, "strict", site.key) == 0


def test_a_failed_call_is_billed(site: Site, node: Node) -> None:
    assert site.ask("/call", limit="strict", cost=100, reserve=1, do="throw")[0] == 500
    assert billed(node, "strict", site.key) == 100


def test_only_a_shared_quota_is_reserved_once_the_traits_are_known(site: Site) -> None:
    limits = "strict,shared,daily,sliding,pace"
    assert site.served(2, limits=limits) == 2
    first, second = (one.command for one in site.heard("BRIGADE.ACQUIREALL"))
    assert (first.count(b"RESERVE"), b"TERMS" in first) == (5, True)
    assert [b"RESERVE" in part for part in second.split(b"\r\nAND\r\n")] == [False, True, False, False, False]
    until(lambda: site.served(1, limits=limits) and b"TERMS" not in site.heard("BRIGADE.ACQUIREALL")[-1].command, "it stops asking for traits")
    assert not site.heard("BRIGADE.USED")


def test_a_cost_of_0_is_not_reserved(site: Site) -> None:
    assert site.served(1, limits="shared,daily", cost=0) == 1
    assert not site.heard("RESERVE")


def test_a_plain_acquire_asks_for_no_traits(site: Site) -> None:
    assert site.served(1, "/manual", limit="daily") == 1
    assert not site.heard("TERMS")


@with_routes
@pytest.mark.parametrize("page", [None, "fails"])
def test_a_route_refusal_is_refunded(site: Site, node: Node, page: str | None) -> None:
    replies = [site.ask(limits="strict,shared,daily,sliding", route="once", page=page) for _ in range(4)]
    assert [status for status, *_ in replies] == [200, 429, 429, 429]
    assert (replies[-1][1]["Brigade-Limit"], int(replies[-1][1]["Retry-After"]) > 3600) == ("once", True)
    until(lambda: [spent(node, limit, site.key) for limit in ("strict", "shared", "daily", "sliding")] == [1] * 4, "all are refunded")


@with_routes
@pytest.mark.parametrize(("limit", "key"), [("tiered", "slow"), ("closed", "fast")])
def test_a_route_refusal_is_refunded_to_a_plan(site: Site, node: Node, limit: str, key: str) -> None:
    assert site.served(3, limits=limit, route="once", key=key) == 1
    until(lambda: peek(node, limit, key)[1] == 9, "both refusals are refunded")


def test_no_request_overtakes_the_settlement_of_the_last(site: Site) -> None:
    request = {"limits": "daily:reserve", "cost": 8200, "do": "used:2"}
    site.relays.settles.clear()
    assert site.ask(**request)[0] == 200
    until(lambda: any(b"BRIGADE.SETTLE" in command for command in site.relays.commands), "the settlement is under way")
    second = site.begin(**request)
    until(lambda: len(site.heard("BRIGADE.ACQUIREALL")) == 2, "the node has refused the second request")
    site.relays.settles.set()
    assert end_visit(second) == 200


def test_no_retry_overtakes_a_strict_quotas_refund(site: Site) -> None:
    site.meet("strict")
    site.relays.reports.clear()
    assert site.ask(limits="strict", cost=10000, do="status:500")[0] == 500
    until(lambda: any(b"BRIGADE.USED" in command for command in site.relays.commands), "the refund is under way")
    retry = site.begin(limits="strict", cost=10000)
    until(lambda: len(site.heard("BRIGADE.ACQUIREALL")) == 3, "the node has refused the retry")
    site.relays.reports.set()
    assert [end_visit(retry), site.ask(limits="strict")[0]] == [200, 429]


# Renewals and settlements

@pytest.mark.parametrize("limit", ["strict", "shared", "daily", "sliding"])
@pytest.mark.parametrize("path", ["/", "/call"])
def test_renewals_carry_the_cost_so_far(site: Site, node: Node, path: str, limit: str) -> None:
    site.ask(do="pace:100")
    asked = {"limit": limit, "reserve": 1} if path == "/call" else {"limits": f"{limit}:reserve"}
    visit = site.begin(path, **asked, cost=100, do="hold:a,used:300,hold:b,used:700,hold:c,used:900")
    until(lambda: len(site.heard("BRIGADE.RENEW")) > 1, "it is renewed without a cost")
    for hold, cost in [("a", 300), ("b", 700)]:
        site.ask(do=f"free:{hold}")
        until(lambda cost=cost: spent(node, limit, site.key) == cost, "the limit holds the cost so far")
    site.ask(do="free:c")
    assert end_visit(visit) == 200
    until(lambda: site.heard("BRIGADE.SETTLE", "900"), "it is settled")
    assert (spent(node, limit, site.key), site.unsettled()) == (900, 0)


def test_only_the_first_report_goes_early(site: Site) -> None:
    site.ask(do="pace:3600000")
    visit = site.begin(limits="strict:reserve", cost=100, do="used:0,hold:a,used:5,hold:b")
    until(lambda: site.heard("BRIGADE.RENEW", "0"), "the first report is sent")
    site.ask(do="free:a")
    time.sleep(1.5)  # longer than a first report takes
    site.ask(do="free:b")
    assert (end_visit(visit), len(site.heard("BRIGADE.RENEW"))) == (200, 1)


def test_the_first_slot_is_renewed_by_its_hold(site: Site) -> None:
    site.ask(do="pace:3600000")
    visit = site.begin(limits="slot", do="hold:a")
    until(lambda: len(site.heard("BRIGADE.RENEW")) > 1, "it is renewed twice")
    site.ask(do="free:a")
    assert end_visit(visit) == 200


def test_a_manual_renewal_and_a_second_settlement(site: Site, node: Node) -> None:
    assert site.ask("/manual", limit="strict", cost=100, reserve=1, do="renew:300")[2] == "540000"
    assert spent(node, "strict", site.key) == 300
    site.ask("/manual", limit="daily", cost=100, reserve=1, do="used:30,used:50")
    assert (spent(node, "daily", site.key), site.unsettled()) == (30, 0)


@pytest.mark.parametrize("is_renewed", [False, True])
def test_a_reservation_that_has_ended_is_counted_once(site: Site, node: Node, is_renewed: bool) -> None:
    logged = len(site.log.read_text())
    site.ask(do=f"pace:{100 if is_renewed else 3600000}")
    visit = site.begin("/call", limit="strict", cost=100, reserve=1, do="used:30,hold:a")
    renewal, *_ = until(lambda: site.heard("BRIGADE.RENEW", "30"), "it is renewed")
    assert decided(node, {"reservation": reservation_in(renewal), "cost": 1}, "/v1/settle")[0] == 200
    until(lambda: site.unsettled() == is_renewed, "a renewal notices")
    site.ask(do="free:a")
    assert (end_visit(visit), site.unsettled()) == (200, 1)
    assert site.log.read_text()[logged:].count("had no effect") == 1


# Outages

def test_a_plain_acquire_is_billed(site: Site, node: Node) -> None:
    site.relays.arm("unavailable")
    assert site.served(4, "/manual", limit="strict", cost=10) == 4
    until(lambda: billed(node, "strict", site.key) == 40, "all are billed")


@pytest.mark.parametrize("cost", [30, 3000])
def test_a_long_undecided_call_is_billed_its_real_cost(site: Site, node: Node, cost: int) -> None:
    site.ask(do="pace:20")
    site.relays.arm("lost")
    visit = site.begin(limits="strict:reserve", cost=100, do=f"hold:a,used:{cost}")
    until(lambda: site.heard("BRIGADE.USED", "0"), "the first call is taken back while it runs")
    site.ask(do="free:a")
    assert end_visit(visit) == 200
    until(lambda: site.heard("BRIGADE.USED", str(cost), "UNCHARGED"), "a new call is reported")
    assert (billed(node, "strict", site.key), site.unsettled()) == (cost, 0)


def begin_outage(site: Site, limits: str) -> None:
    site.local = "100%"
    site.meet(limits)
    site.relays.arm("unavailable")


@pytest.mark.parametrize(("limit", "estimate", "used", "served"), [
    ("daily", 4096, 100, 12), ("daily", 100, 6000, 2), ("sliding", 4096, 100, 12), ("sliding", 100, 6000, 2), ("strict", 100, 6000, 2),
    ("free", 100, 6000, 12), ("once", 1, 0, 12)])
def test_a_local_rate_counts_the_real_cost(site: Site, limit: str, estimate: int, used: int, served: int) -> None:
    begin_outage(site, limit)
    assert site.served(12, limits=f"{limit}:reserve", cost=estimate, do=f"used:{used}") == served


@pytest.mark.parametrize("limit", ["daily", "sliding"])
def test_a_local_debt_refuses_a_cost_of_0_for_5_s(site: Site, limit: str) -> None:
    begin_outage(site, limit)
    for status in (200, 200, 429):
        assert site.ask(limits=limit, cost=0)[0] == status
        site.ask("/manual", limit=limit, cost=6000, charge=1)
    assert site.ask(limits=limit, cost=0)[1]["Retry-After"] == "5"


@pytest.mark.parametrize(("limit", "failures"), [("few", 5), ("once", 1)])
def test_a_failure_costs_only_a_local_rate_that_is_no_quota(site: Site, limit: str, failures: int) -> None:
    begin_outage(site, limit)
    assert [site.ask(limits=limit, do="status:500")[0] for _ in range(5)].count(500) == failures


@with_routes
def test_a_route_refusal_reaches_local_rates(site: Site, node: Node) -> None:
    begin_outage(site, "few,once")
    assert [site.ask(limits="few", route="once")[1]["Brigade-Limit"] for _ in range(5)] == [None] + ["once"] * 4
    assert site.served(3, limits="few") == 1
    until(lambda: billed(node, "few", site.key) == 2, "only served requests are billed")


def test_a_local_window_slides(site: Site) -> None:
    begin_outage(site, "brief")
    admissions: list[tuple[float, float]] = []  # each lies between these times

    def has_nine() -> bool:
        begun = time.monotonic()
        admissions.extend([(begun, time.monotonic())] if site.served(1, limits="brief") else [])
        return len(admissions) == 9

    until(has_nine, "two windows pass")
    assert min(late - early for (early, _), (_, late) in zip(admissions, admissions[4:], strict=False)) >= 2


def test_a_local_rate_knows_credit(site: Site, node: Node) -> None:
    node.cli("credit", "few", "--key", site.key, "--add", "8", "--id", site.key)
    site.local = "100%"
    assert site.ask(limits="few", cost=0, x="on")[1]["X-RateLimit-Limit"] == "10"
    site.relays.arm("unavailable")
    assert site.served(12, limits="few") == 10


def test_a_local_rate_knows_the_plans_of_a_blocked_limit(site: Site) -> None:
    site.local = "100%"
    assert [site.served(1, limits="planned", key=key) for key in ("small", "large")] == [1, 1]
    site.relays.arm("unavailable")
    assert [site.served(7, limits="planned", key=key) for key in ("small", "large", "unseen")] == [2, 5, 2]


# Headers

@on_both
@pytest.mark.parametrize(("path", "serverless"), [("/", None), ("/async", None), ("/async", 1)])
@pytest.mark.parametrize(("steps", "winner"), [
    ("set:4321,flush", None), ("add:4321", None), ("int:4321", None), ("set:many", None), ("set:3,reset", None), ("set:3,set:4321", None),
    ("set:3,flush", "3"), ("add:4321,add:3", "3"), ("int:3", "3")])
def test_the_set_with_the_fewest_left_wins(site: Site, path: str, serverless: int | None, steps: str, winner: str | None) -> None:
    found = x_set(site.ask(path, limits="daily,hundred", x="on", serverless=serverless, do=steps)[1])
    assert found == [OTHERS[0], winner, OTHERS[1]] if winner else found[:-1] == ["100", "99"] and int(found[-1]) > 3600


@on_both
def test_sets_are_never_mixed(site: Site) -> None:
    assert x_set(site.ask(limits="hundred", x="on", do="part:3")[1]) == ["3"]
    assert x_set(site.ask(limits="hundred", x="on", earlier=3, do="set:50")[1]) == ["5000", "3", "7"]
    assert x_set(site.ask(limits="hundred", do="set:4321")[1]) == ["5000", "4321", "7"]


@with_routes
def test_the_set_of_a_refusal_wins(site: Site) -> None:
    site.ask(limits="hundred", cost=99)
    status, headers, _ = site.ask(limits="few", route="hundred", cost=2, x="on", earlier=0, page="fails")
    assert (status, x_set(headers)) == (429, ["100", "1", headers["Retry-After"]])


def test_limits_with_a_suffix_share_a_set_of_their_own(site: Site) -> None:
    limits = "daily:suffix=-tokens,hundred:suffix=-tokens,strict"
    headers = site.ask(limits=limits, do="add:4321:-tokens")[1]
    assert (x_set(headers), x_set(headers, "-tokens")[:-1]) == ([], ["100", "99"])
    headers = site.ask(limits=limits, x="on")[1]
    assert (x_set(headers)[:-1], x_set(headers, "-tokens")[:-1]) == (["10000", "9998"], ["100", "98"])


@pytest.mark.parametrize("suffix", ["tokens", "-", "-a b", "-" + "a" * 33])
def test_a_wrong_suffix_is_rejected(site: Site, suffix: str) -> None:
    assert "expected a suffix such as -tokens" in site.ask(limits=f"daily:suffix={suffix}")[2]


def test_a_limit_without_headers(site: Site) -> None:
    assert not site.ask(limits="once:hidden", x="on")[1]["RateLimit"]
    status, headers, _ = site.ask(limits="once:hidden,hundred", x="on")
    assert (status, headers["Brigade-Limit"], int(headers["Retry-After"]) > 3600) == (429, "once", True)
    assert ("once" in headers["RateLimit"] + headers["RateLimit-Policy"], x_set(headers)[0]) == (False, "100")


def test_the_properties_of_headers(site: Site) -> None:
    begun = time.time()
    headers = site.ask("/by-properties")[1]
    assert (x_set(headers)[:-1], x_set(headers, "-tokens")[:-1], "few" in headers["RateLimit"]) == (["100", "99"], ["10000", "9999"], False)
    seconds = int(headers["RateLimit"].split(",")[0].partition(";t=")[2])
    assert begun <= int(headers["X-RateLimit-Reset"]) - seconds <= time.time() + 1
