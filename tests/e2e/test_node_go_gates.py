"""What test_pools.py cannot see of the gates in Node and Go. The programs are in gate_tests/."""

import pathlib
import subprocess
from collections.abc import Iterator

import pytest
from lib import postgres
from lib.frameworks import INSTALLED, REASON
from lib.held_service import would_admit
from lib.nodes import PATIENCE, cluster, until
from pool_sites.start_go import RACE
from test_billing_shops import ENVIRONMENT

PROGRAMS = pathlib.Path(__file__).with_name("gate_tests")
LIMITS = """limits:
  - {name: pace, rate: 1000/s, burst: 1000}
  - {name: brief, adapt: {per: node, latency: 100ms}}
  - {name: alone, adapt: {per: node, latency: 100ms}}
  - {name: patient, adapt: {per: node, latency: 10m}, priorities: {batch: 0.5}}
  - {name: shadow, adapt: {per: node, latency: 100ms}, shadow: true}
"""


@pytest.fixture(scope="module")
def environment() -> Iterator[dict[str, str]]:
    with cluster(1, "--shards", "1", limits=LIMITS) as (node,):
        until(lambda: would_admit(node, "pace"), "the tokens are there")
        yield {**ENVIRONMENT, "TEST_NODE": "{}:{}".format(*node.redis)}


@pytest.mark.skipif(not INSTALLED["node"] or not postgres.PROGRAMS, reason=REASON)
def test_node(environment: dict[str, str]) -> None:
    with postgres.database() as port:
        subprocess.run(["node", PROGRAMS / "gates.test.js"], env={**environment, "DATABASE": str(port)}, check=True, timeout=5 * PATIENCE)


@pytest.mark.skipif(not INSTALLED["go"], reason=REASON)
def test_go(environment: dict[str, str]) -> None:
    subprocess.run(["go", "test", *RACE, "-count=1", "."], cwd=PROGRAMS, env=environment, check=True, timeout=10 * PATIENCE)
