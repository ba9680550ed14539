"""The Go package counts a call's real cost: refunds, renewals, local rates and headers. The programs are in go_costs/."""

import pathlib
import re
import subprocess
from collections.abc import Iterator

import pytest
from lib.frameworks import INSTALLED, REASON
from lib.nodes import PATIENCE, Node, cluster
from pool_sites.start_go import RACE
from test_billing_shops import ENVIRONMENT

PROGRAMS = pathlib.Path(__file__).with_name("go_costs")
TESTS = [name for path in sorted(PROGRAMS.glob("*.go")) for name in re.findall(r"(?m)^func (Test\w+)", path.read_text())]
LIMITS = """limits:
  - {name: strict, per: key, window: month, burst: 1000, mode: strict}
  - {name: shared, per: key, window: month, burst: 1000, mode: shared}
  - {name: regional, per: key, window: month, burst: 1000, regional: true}
  - {name: small, per: key, window: month, burst: 10, plans: {metered: {burst: 10, overage: 20}}, keys: {metered: metered, overage: metered}}
  - {name: rate, per: key, rate: 1/h, burst: 1000}
  - {name: free, per: key, rate: 1/h, burst: 1000, overdraft: free}
  - {name: once, per: key, rate: 1/h, burst: 1}
  - {name: short-rate, per: key, rate: 3/30m}
  - {name: quick, per: key, rate: 10/s, burst: 2}
  - {name: plans, per: key, rate: 0, keys: {small: {rate: 10/d, burst: 10}, large: {rate: 20/d, burst: 20}}}
  - {name: tiered, per: key, rate: 100/m, keys: {slow: {rate: 10/d, burst: 10}}}
  - {name: closed, per: key, rate: 0, keys: {fast: {rate: 10/50m, burst: 10}}}
  - {name: window, per: key, rate: 1000/d, window: sliding}
  - {name: short-window, per: key, rate: 1000/30m, window: sliding}
  - {name: second, per: key, rate: 10/s, window: sliding}
  - {name: slots, per: key, in_flight: 1, hold: 1s}
  - {name: brief, adapt: {per: node, latency: 100ms}}
"""

pytestmark = pytest.mark.skipif(not INSTALLED["go"], reason=REASON)


@pytest.fixture(scope="module")
def node() -> Iterator[Node]:
    with cluster(1, "--shards", "1", limits=LIMITS) as (started,):
        started.cli("credit", "small", "--key", "credit", "--add", "40", "--id", "order-1")
        yield started


@pytest.fixture(scope="module")
def program(tmp_path_factory: pytest.TempPathFactory) -> pathlib.Path:
    built = tmp_path_factory.mktemp("go") / "costs"
    subprocess.run(["go", "test", *RACE, "-c", "-o", built], cwd=PROGRAMS, env=ENVIRONMENT, check=True)
    return built


@pytest.mark.parametrize("name", TESTS)
def test_go(node: Node, program: pathlib.Path, name: str) -> None:
    """Each has its own process, because a route limit or a gate changes what all middlewares of a process reserve."""
    environment = {**ENVIRONMENT, "TEST_NODE": "{}:{}".format(*node.redis), "GORACE": "atexit_sleep_ms=0"}
    subprocess.run([program, f"-test.run=^{name}$"], env=environment, check=True, timeout=5 * PATIENCE)
