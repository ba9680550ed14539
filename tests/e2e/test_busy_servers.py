"""In every language, a middleware answers 503 for a full server, and a client tells each node how the requests ended that it admitted."""

import concurrent.futures
import contextlib
import pathlib
import time
from collections.abc import Iterator
from typing import Any

import pytest
from lib import language_drivers
from lib.client_cases import CASES
from lib.faulty_relay import Relays
from lib.frameworks import INSTALLED, REASON
from lib.held_service import begin_visit, would_admit
from lib.language_drivers import DRIVERS, Driver
from lib.nodes import PATIENCE, Node, cluster, until
from test_billing_shops import PREFLIGHT, SHOPS, TIMEOUT_MS, exchange, open_shop, visit

LIMITS = """limits:
  - {name: shop-used, per: key, rate: 1000000/s, burst: 1000000}
  - {name: shop-fixed, per: key, rate: 1000/s, burst: 1000, adapt: {per: node, min: MIN, watch: app}}
  - {name: shop-busy, per: key, rate: 1000/s, burst: 1000}
  - {name: shop-one, rate: 100000/s, burst: 100000, spread: true, adapt: {per: node, min: MIN, watch: app}}
  - {name: shop-rate, rate: 100000/s, burst: 100000, spread: true, adapt: {min: 50000/s}}
"""
PATIENT_MS = int(1000 * PATIENCE)
HELD = 0.2  # seconds
Shop = tuple[int, Relays]


@contextlib.contextmanager
def servers(count: int, group: pathlib.Path, floor: str, limits: str = LIMITS) -> Iterator[list[Node]]:
    """Their nodes watch a folder that imitates a cgroup."""
    for name, text in {"cgroup.procs": 1, "cpu.stat": "usage_usec 0", "memory.max": 100 << 20, "memory.current": 1 << 20}.items():
        (group / name).write_text(f"{text}\n")
    with cluster(count, "--shards", "1", "--watch", f"app={group}", limits=limits.replace("MIN", floor)) as nodes:
        for node in nodes:
            until(lambda node=node: would_admit(node, "shop-rate") and would_admit(node, "shop-used", "first"), "the limits are served")
        yield nodes


@pytest.fixture(scope="module")
def full(tmp_path_factory: pytest.TempPathFactory) -> Iterator[list[Node]]:
    """Its floor is so low that it refuses once a relay tells it of a queue."""
    with servers(1, tmp_path_factory.mktemp("cgroup"), "1/m") as nodes:
        yield nodes


@pytest.fixture(scope="module")
def healthy(tmp_path_factory: pytest.TempPathFactory) -> Iterator[list[Node]]:
    with servers(2, tmp_path_factory.mktemp("cgroup"), "1000/s") as nodes:
        yield nodes


@pytest.fixture(scope="module")
def reserving(tmp_path_factory: pytest.TempPathFactory) -> Iterator[list[Node]]:
    """The limit with the ceiling is the one of which the shops reserve."""
    swapped = LIMITS.replace("shop-fixed", "shop-used").replace("shop-used", "shop-fixed", 1)
    with servers(1, tmp_path_factory.mktemp("cgroup"), "1000/s", swapped) as nodes:
        yield nodes


@pytest.fixture(scope="module", params=SHOPS)
def folder(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> pathlib.Path:
    if not INSTALLED[SHOPS[request.param]]:
        pytest.skip(REASON)
    made = tmp_path_factory.mktemp("shop") / request.param
    made.mkdir()
    return made


@pytest.fixture(scope="module", params=["shop-one", "shop-rate"])
def asked(request: pytest.FixtureRequest) -> str:
    return request.param


@pytest.fixture(scope="module")
def shop(folder: pathlib.Path, healthy: list[Node], asked: str) -> Iterator[Shop]:
    with open_shop(folder, healthy, TIMEOUT_MS, asked) as opened:
        yield opened


@pytest.fixture(scope="module", params=DRIVERS)
def client(request: pytest.FixtureRequest) -> Iterator[Driver]:
    if not language_drivers.is_installed(request.param):
        pytest.skip(f"{request.param} is not installed")
    language_drivers.build()
    driver = language_drivers.start(request.param)
    yield driver
    driver.end()


@pytest.fixture
def relays(healthy: list[Node]) -> Iterator[Relays]:
    with contextlib.closing(Relays([node.redis for node in healthy])) as made:
        yield made


def reports(relays: Relays) -> list[tuple[str, bool, str, int]]:
    """For each outcome that a node has taken: the address, whether the connection was remote, the outcome and its microseconds."""
    found = []
    for one in relays.exchanges.copy():
        name, *words = one.command.decode().split("\r\n")[2::2]
        if name == "BRIGADE.REPORT":
            assert one.answer.startswith(b":")
            first, step = (2, 4) if words[1] == "ROUTES" else (1, 2)
            found += [(one.address, one.is_remote, words[at], int(words[at + 1])) for at in range(first, len(words), step)]
            assert step == 2 or all(int(words[at + 1]) <= int(words[at + 2]) for at in range(first, len(words), step)), "an age includes the latency"
    return found


def admissions(relays: Relays) -> list[str]:
    """The address of each that wants a report."""
    return [one.address for one in relays.exchanges if b"\r\nreport\r\n" in one.answer or b"\r\nfirst_byte\r\n" in one.answer]


def await_reports(relays: Relays) -> None:
    until(lambda: sorted(address for address, *_ in reports(relays)) == sorted(admissions(relays)), "each node has its outcomes")


@pytest.mark.parametrize("only", ["", "shop-one"], ids=["several", "one"])
def test_a_full_server_answers_503(folder: pathlib.Path, full: list[Node], only: str) -> None:
    def refused(case: dict[str, Any]) -> Any:
        """A ceiling admits until the queue has stood for a while."""
        _, reply, body = exchange(opened, case["method"], "/chosen/any?status=200&header=Allow", case["headers"])
        return reply.status != 200 and (reply, body)

    with open_shop(folder, full, PATIENT_MS, only) as opened:
        opened[1].is_queued = True
        cases = list(CASES["busy visits"])
        if not only:  # a preflight without a key; a middleware that cannot see its handler coming lets a few pass
            cases.append({"method": "OPTIONS", "headers": PREFLIGHT, "body": "" if folder.name == "express" else "server busy\n"})
        for case in cases:
            reply, body = until(lambda case=case: refused(case), "the ceiling refuses")
            assert (reply.status, body) == (503, case["body"])
            assert (reply.headers["Brigade-Reason"], reply.headers["Brigade-Limit"]) == ("server_busy", only or "shop-fixed")
            assert int(reply.headers["Retry-After"]) >= 1 and not [name for name in reply.headers if "ratelimit" in name.lower()]
        await_reports(opened[1])
        assert "overload" not in [outcome for _, _, outcome, _ in reports(opened[1])]


@pytest.mark.parametrize("case", CASES["endings"], ids=lambda case: f"{case['path']}-{case.get('fault')}")
def test_every_ending_has_one_outcome(shop: Shop, asked: str, case: dict[str, Any]) -> None:
    port, relays = shop
    outcomes = case["first_byte" if asked == "shop-one" and "first_byte" in case else "outcomes"]

    def struck() -> bool:
        """Repeats if a busy machine kept the request from being decided."""
        await_reports(relays)
        relays.exchanges, fault = [], "fault" in case and relays.arm(case["fault"])
        visit(port, "ann", case["path"], case.get("leaves"))
        is_struck = not fault or fault.release()
        await_reports(relays)
        return is_struck and len(admissions(relays)) == 1 and reports(relays)[0][2] in outcomes

    until(struck, "the outcome is reported")
    visit(port, "ann", "/answer?status=200")  # a second outcome would come before this one
    await_reports(relays)


def test_a_stream_is_reported_at_its_first_byte_and_settled_at_its_end(folder: pathlib.Path, reserving: list[Node]) -> None:
    def commands(name: bytes) -> list[bytes]:
        return [one.command for one in relays.exchanges if name in one.command]

    with open_shop(folder, reserving, PATIENT_MS) as (port, relays):
        visit(port, "ann", "/answer?status=200")
        until(lambda: commands(b"SETTLE"), "a first request has shown the ceiling")
        with contextlib.closing(begin_visit(port, "/stream", {"X-Route": "words"})) as stream, stream.getresponse():
            (report,) = until(lambda: commands(b"REPORT"), "the first byte is reported")
            assert report.split()[-1].startswith((b"words#", b"words@")) and len(commands(b"SETTLE")) == 1
        until(lambda: len(commands(b"SETTLE")) == 2, "the reservation is settled")
        visit(port, "ann", "/answer?status=503")
        until(lambda: len(reports(relays)) > 1, "the next request is reported")
        assert [outcome for _, _, outcome, _ in reports(relays)] == ["ok", "overload"]


def test_an_outcome_goes_to_its_node_after_a_failover(shop: Shop) -> None:
    port, relays = shop

    def has_failed_over() -> bool:
        """Repeats if a busy machine has made both nodes fail."""
        relays.exchanges = []
        with contextlib.closing(begin_visit(port, "/stream", {"X-Api-Key": "ann"})) as stream:
            stream.getresponse().read(1)
            relays.arm("dropped")
            for _ in range(2):
                visit(port, "ann", "/answer?status=200")
        await_reports(relays)
        return len(set(admissions(relays))) == 2

    await_reports(relays)
    until(has_failed_over, "both nodes admit")
    assert not any(is_remote for _, is_remote, *_ in reports(relays))


def test_a_late_own_node_keeps_the_requests_until_it_stays_silent(folder: pathlib.Path, healthy: list[Node]) -> None:
    """The fallback would apply no ceiling."""
    def asks(relays: Relays) -> bool:
        return bool(exchange((port, relays), "GET", "/answer?status=200", {})[0])

    def stays_after(kind: str) -> bool:
        """A busy machine can change the result, so the callers repeat."""
        until(lambda: asks(own) and not asks(far), "the own node decides")
        fault = own.arm(kind)
        asks(own)
        is_repeated = kind == "no rights" and sum(b"ACQUIRE" in one for one in own.commands) > 1  # a success would put the node first again
        own.faults.clear()
        return fault.release() and not is_repeated and asks(own)

    with contextlib.closing(Relays([healthy[1].redis])) as far, \
            open_shop(folder, healthy[:1], TIMEOUT_MS, "shop-one", FALLBACK=far.addresses[0]) as (port, own):
        until(lambda: stays_after("late"), "a timeout leaves the own node first")
        until(lambda: stays_after("unavailable"), "UNAVAILABLE leaves the own node first")
        until(lambda: stays_after("no rights"), "so does a lost majority")
        until(lambda: not stays_after("dropped"), "a closed connection puts it last")
        until(lambda: asks(own), "the client returns")
        own.arm("unavailable")
        until(lambda: not asks(own), "a node that decides nothing is put last")
        frozen = own.arm("frozen")
        until(lambda: asks(far) and frozen.struck.is_set(), "the fallback takes over from a frozen node")
        frozen.release()


def test_a_latency_runs_from_the_admission(folder: pathlib.Path, healthy: list[Node]) -> None:
    """A server that is busy reads its node's answer late."""
    with open_shop(folder, healthy[:1], PATIENT_MS, "shop-one") as (port, relays), concurrent.futures.ThreadPoolExecutor() as pool:
        fault = relays.arm("late")
        status = pool.submit(visit, port, "ann", "/answer?status=200")
        assert fault.answered.wait(PATIENCE) and b"local" in fault.answer
        time.sleep(HELD)
        fault.release()
        assert status.result() == 200
        await_reports(relays)
        assert reports(relays)[0][3] >= HELD * 1e6


def test_a_late_admission_is_ended_at_its_node(client: Driver, relays: Relays) -> None:
    def struck() -> bool:
        """Repeats if a busy machine kept the request from its node."""
        client.do("open", nodes=relays.addresses, timeout_ms=TIMEOUT_MS)
        fault = relays.arm("late")
        assert not client.do("acquire", limit="shop-one")["decided"]
        return fault.release()

    until(struck, "the request is decided")
    await_reports(relays)
    assert {(is_remote, outcome) for _, is_remote, outcome, _ in reports(relays)} == {(False, "ignore")}


@pytest.mark.parametrize("limit", ["shop-one", "shop-rate"])
def test_another_node_does_not_take_an_outcome_as_its_own(client: Driver, relays: Relays, limit: str) -> None:
    def is_passed_on() -> bool:
        """Repeats if a busy machine let the call end before its node was gone."""
        relays.exchanges, relays.unreachable = [], set()
        client.do("open", nodes=relays.addresses, timeout_ms=PATIENT_MS)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            call = pool.submit(client.do, "call", limit=limit, seconds=1.2)  # so long that its connection gets a PING first
            relays.unreachable = set(until(lambda: admissions(relays), "the call is admitted"))
            call.result()
        return until(lambda: reports(relays), "the outcome is reported")[0][0] not in relays.unreachable

    until(is_passed_on, "the other node gets the outcome")
    assert [(is_remote, outcome) for _, is_remote, outcome, _ in reports(relays)] == [(True, "ok")]


def test_a_fallback_is_asked_as_remote_until_the_own_node_is_back(client: Driver, full: list[Node], relays: Relays) -> None:
    """The fallback's server is full, which is nothing to this one."""
    own = relays.addresses[0]
    with contextlib.closing(Relays([full[0].redis])) as far:
        far.is_queued = True
        client.do("open", nodes=far.addresses, timeout_ms=PATIENT_MS)
        until(lambda: not client.do("acquire", limit="shop-one")["admitted"], "its ceiling refuses")
        client.do("open", nodes=[own], fallback=far.addresses[0], timeout_ms=PATIENT_MS)
        relays.unreachable, far.exchanges = {own}, []
        for _ in range(10):
            client.do("call", limit="shop-one")
        assert [one.is_remote for one in far.exchanges if b"ACQUIRE" in one.command] == [True] * 10
        assert sum(b"REMOTE" in one.command for one in far.exchanges) == 1 and not admissions(far)
        relays.unreachable = set()
        until(lambda: client.do("acquire", limit="shop-one")["node"] == own, "the client returns")
        assert client.do("acquire", limit="shop-one")["node"] == own
        assert not any(one.is_remote for one in relays.exchanges)
