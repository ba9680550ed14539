"""What only the Node package has: its types, its signals and its middlewares. The programs are in node_client/."""

import contextlib
import http.client
import os
import re
import shutil
import signal
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest
from lib.decisions import peek
from lib.frameworks import INSTALLED, REASON
from lib.nodes import HOST, LIBRARIES, PATIENCE, cluster, free_ports, until
from lib.shown_commands import parts, shown_file

pytestmark = pytest.mark.skipif(not INSTALLED["node"], reason=REASON)

ROOT = Path(__file__).resolve().parents[2]
PROGRAMS = ROOT / "tests/e2e/node_client"
LIMITS = """limits:
  - {name: slots, per: key, in_flight: 1, hold: 10m, queue: {max_wait: 10m}}
  - {name: paced, per: key, rate: 2000/s, burst: 20, queue: {max_wait: 10m}}
  - {name: quota, per: key, mode: shared, window: year, burst: 100}
  - {name: bill, per: key, window: year, burst: 100, mode: strict}
  - {name: words, per: key, window: year, burst: 100, mode: strict}
  - {name: quick, per: key, rate: 100/m, burst: 100, mode: strict}
  - {name: once, per: key, rate: 1/d, burst: 1}
  - {name: charged, per: key, rate: 1/d, burst: 10, overdraft: charge}
  - {name: slow, per: key, rate: 1/d, burst: 100}
  - {name: lenient, per: key, rate: 1/d, burst: 100, overdraft: free}
  - {name: hourly, per: key, rate: 7/h}
  - {name: brief, per: key, rate: 2/30m}
  - {name: sliding, per: key, rate: 100/30m, window: sliding}
  - {name: metered, per: key, window: year, burst: 10, overage: 90}
  - {name: jobs, per: key, in_flight: 1, hold: 3s}
  - {name: members, rate: 0, per: key, plans: {small: {rate: 2/d}, large: {rate: 5/d}}, keys: {ann: small, acme: large}}
  - {name: tiered, per: key, rate: 100/m, keys: {slow: {rate: 10/d, burst: 10}}}
  - {name: closed, rate: 0, per: key, keys: {fast: {rate: 10/50m, burst: 10}}}
  - {name: ceiling, adapt: {per: node, min: 1000/s}}
"""


@pytest.fixture(scope="module")
def environment() -> Iterator[dict[str, str]]:
    with cluster(1, "--shards", "1", limits=LIMITS) as (node,):
        for limit in re.findall(r"name: ([\w-]+), per: key", LIMITS):
            until(lambda limit=limit: peek(node, limit, "first")[0], f"the node serves {limit}")
        yield {**os.environ, "TEST_NODE": "{}:{}".format(*node.redis), "TEST_CLOSED": f"{HOST}:{free_ports(1)[0]}",
               "NODE_PATH": str(LIBRARIES / "node_modules")}


@pytest.fixture
def project() -> Iterator[Path]:
    """A user's folder with the package. Node finds the libraries above it."""
    with tempfile.TemporaryDirectory(dir=LIBRARIES) as folder:
        shutil.copytree(ROOT / "clients/node", Path(folder, "node_modules/brigade-client"))
        Path(folder, "package.json").write_text("{}")
        yield Path(folder)


@pytest.mark.parametrize("program", sorted(path.name for path in PROGRAMS.glob("*.test.js")))
def test_with_256_open_files(environment: dict[str, str], program: str) -> None:
    subprocess.run(["prlimit", "--nofile=256", "node", PROGRAMS / program], env=environment, check=True, timeout=5 * PATIENCE)


def test_the_site_of_the_readme_is_limited_also_in_an_outage(project: Path) -> None:
    def visit(path: str, token: str = "s3cret") -> int | None:
        with contextlib.suppress(ConnectionRefusedError), contextlib.closing(http.client.HTTPConnection(HOST, port, PATIENCE)) as site:
            site.request("GET", path, headers={"Authorization": f"Bearer {token}"})
            return site.getresponse().status
        return None

    (port,), shown = free_ports(1), [text for _, text, *_ in parts((ROOT / "clients/node/README.md").read_text())]
    (limits,), (program,) = (text for text in shown if text.startswith("limits:")), (text for text in shown if shown_file(text) == "site.mjs")
    with cluster(1, "--shards", "1", limits=limits) as (node,), contextlib.ExitStack() as stack:
        for limit in ("address", "user", "export"):
            until(lambda limit=limit: peek(node, limit, "first", cost=2 if limit == "export" else 10)[0], f"{limit} has tokens")
        program = program.replace("listen(8000)", f"listen({port}, '{HOST}')")
        (project / "site.mjs").write_text(re.sub(r"'[\d.:,]+7421', \{", "'{}:{}', {{timeoutMs: 60000, ".format(*node.redis), program))
        stack.callback(stack.enter_context(subprocess.Popen(["node", "site.mjs"], cwd=project)).kill)
        until(lambda: visit("/") == 200, "the site listens")
        for _ in ("by the node", "by the local rates"):
            assert [visit("/export", "wrong"), *map(visit, ["/export"] * 3), visit("/me")] == [401, 200, 200, 429, 200]
            node.process.send_signal(signal.SIGTERM)
            node.process.wait(PATIENCE)


@pytest.mark.parametrize(("module", "name"), [("commonjs", "app.ts"), ("nodenext", "app.mts")])
def test_a_program_passes_tsc_strict(project: Path, module: str, name: str) -> None:
    shutil.copy(PROGRAMS / "typed.ts", project / name)
    subprocess.run([LIBRARIES / "node_modules/.bin/tsc", "--strict", "--noEmit", "--skipDefaultLibCheck",
                    "--target", "es2026", "--module", module, name], cwd=project, check=True, timeout=5 * PATIENCE)
