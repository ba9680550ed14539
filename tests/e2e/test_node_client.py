"""What only the Node package has: its types, its signals and its middlewares. The programs are in node_client/."""

import os
import re
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest
from lib.decisions import peek
from lib.frameworks import INSTALLED, REASON
from lib.nodes import HOST, LIBRARIES, PATIENCE, cluster, free_ports, until

pytestmark = pytest.mark.skipif(not INSTALLED["node"], reason=REASON)

ROOT = Path(__file__).resolve().parents[2]
PROGRAMS = ROOT / "tests/e2e/node_client"
LIMITS = """limits:
  - {name: slots, per: key, in_flight: 1, hold: 10m, queue: {max_wait: 10m}}
  - {name: paced, per: key, rate: 2000/s, burst: 20, queue: {max_wait: 10m}}
"""


@pytest.fixture(scope="module")
def environment() -> Iterator[dict[str, str]]:
    with cluster(1, "--shards", "1", limits=LIMITS) as (node,):
        for limit in re.findall(r"name: ([\w-]+)", LIMITS):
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


@pytest.mark.parametrize(("module", "name"), [("commonjs", "app.ts"), ("nodenext", "app.mts")])
def test_a_program_passes_tsc_strict(project: Path, module: str, name: str) -> None:
    shutil.copy(PROGRAMS / "typed.ts", project / name)
    subprocess.run([LIBRARIES / "node_modules/.bin/tsc", "--strict", "--noEmit", "--esModuleInterop", "--skipDefaultLibCheck",
                    "--target", "es2022", "--module", module, name], cwd=project, check=True, timeout=5 * PATIENCE)
