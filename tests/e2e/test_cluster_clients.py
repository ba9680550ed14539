"""The cluster clients of docs/reference/redis-clients.md use all nodes, leave a lost one, and bill no call twice."""

import csv
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterator
from typing import Any

import pytest
from lib import java_programs
from lib.frameworks import REASON, can_run
from lib.nodes import HOST, LIBRARIES, Redis, cluster, until
from lib.shown_commands import ROOT, parts, shown_file

BLOCKS = [text for kind, text, *_ in parts((ROOT / "docs/reference/redis-clients.md").read_text()) if kind == "```"]
RECIPES = {shown_file(text): text for text in BLOCKS if shown_file(text)}
LIBRARY = {"py": "python", "js": "node", "go": "go-redis", "java": "java"}
IN_A_ROW = 30  # keys, which have slots on every node
# Each asks for ever, with a new key each time, and prints whether that was admitted.
PYTHON = """
import itertools, time
for number in itertools.count():
    try:
        print(admits(str(number)), flush=True)
    except Exception as error:
        print(repr(error), flush=True)
    time.sleep(0.005)
"""
NODE = """
(async () => {
  for (let number = 0; ; number++) {
    console.log(String(await admits(String(number)).catch((error) => error.message)));
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
})();
"""
GO = """package main
import ("context"; "fmt"; "time")
func main() {
    for number := 0; ; number++ {
        if admitted, err := admits(context.Background(), fmt.Sprint(number)); err != nil { fmt.Println(err) } else { fmt.Println(admitted) }
        time.Sleep(5 * time.Millisecond)
    }
}
"""
JAVA = """
    public static void main(String[] arguments) throws Exception {
        // Jedis's threads would keep a program alive that could not connect.
        Thread.currentThread().setUncaughtExceptionHandler((thread, e) -> { e.printStackTrace(); System.exit(1); });
        var limiter = new NAME();
        for (int number = 0; ; number++) {
            try { System.out.println(limiter.admits("" + number)); } catch (RuntimeException e) { System.out.println(e); }
            Thread.sleep(5);
        }
    }
}
"""


def command_of(file: str, text: str, folder: pathlib.Path) -> list[Any]:
    if file.endswith(".java"):
        (folder / file).write_text(text.rstrip().removesuffix("}") + JAVA.replace("NAME", file.removesuffix(".java")))
        subprocess.run(["javac", "-proc:none", "-cp", java_programs.CLASS_PATH, file], cwd=folder, check=True)
        return ["java", *java_programs.QUICK, "-cp", f".:{java_programs.CLASS_PATH}", file.removesuffix(".java")]
    (folder / file).write_text(text + {"py": PYTHON, "js": NODE, "go": ""}[file.split(".")[1]])
    if not file.endswith(".go"):
        return [sys.executable if file.endswith(".py") else "node", file]
    (folder / "main.go").write_text(GO)
    for name in ("go.mod", "go.sum"):
        shutil.copy(LIBRARIES / "go-redis" / name, folder)
    subprocess.run(["go", "build", "-buildvcs=false", "-o", "limiter"], cwd=folder, check=True,
                   env={**os.environ, "GOPROXY": "off", "GOMODCACHE": str((LIBRARIES / "go-redis/modules").resolve())})
    return ["./limiter"]


class Caller:
    """One recipe's program. It has a limit of its own."""

    def __init__(self, file: str, seed: Any, folder: pathlib.Path) -> None:
        self.limit, self.said, self.folder = file.lower().replace(".", "-"), [], folder
        seed.cli("limit", "apply", "-", stdin=BLOCKS[0].replace("calls", self.limit))
        text = RECIPES[file].replace("10.0.0.1", HOST).replace("7421", str(seed.redis[1])).replace("calls", self.limit)
        self.command, self.process = command_of(file, text, folder), None

    def listen(self, output: Any) -> None:
        for line in output:
            self.said.append(line.strip().lower())

    def decides_since(self, count: int) -> bool:
        if self.process is None or not self.said and self.process.poll() is not None:  # a busy machine can fail the first connection
            self.process = subprocess.Popen(self.command, cwd=self.folder, stdout=subprocess.PIPE, text=True,
                                            env={**os.environ, "PYTHONPATH": f"{LIBRARIES}/python"})
            threading.Thread(target=self.listen, args=[self.process.stdout], daemon=True).start()
        return self.said[count:][-IN_A_ROW:] == ["true"] * IN_A_ROW


@pytest.fixture(scope="module")
def world() -> Iterator[tuple[list[Any], list[Caller]]]:
    assert len(RECIPES) == 5
    files = [file for file in RECIPES if can_run(f"the cluster client of {file}", LIBRARY[file.split(".")[1]])]
    if not files:
        pytest.skip(REASON)
    with cluster(3, "--redis-cluster") as nodes, tempfile.TemporaryDirectory(dir=LIBRARIES) as folder:
        callers = [Caller(file, nodes[0], pathlib.Path(folder)) for file in files]
        try:
            for caller in callers:
                until(lambda caller=caller: caller.decides_since(0), f"{caller.limit} decides")
            yield nodes, callers
        finally:
            for process in filter(None, (caller.process for caller in callers)):
                process.kill()
                process.wait()


def all_decide(callers: list[Caller], after: str) -> None:
    begun, counts, took = time.monotonic(), [len(caller.said) for caller in callers], {}

    def each_has() -> bool:
        for caller, count in zip(callers, counts, strict=True):
            if caller.decides_since(count):
                took.setdefault(caller.limit, round(time.monotonic() - begun, 1))
        return len(took) == len(callers)

    try:
        until(each_has, f"all clients decide after {after}")
    finally:
        print(f"seconds after {after}:", took, {caller.limit: caller.said[-3:] for caller in callers if caller.limit not in took})


def all_ask(node: Any, callers: list[Caller]) -> None:
    def admitted(limit: str) -> float:
        return sum(map(float, re.findall(rf'^brigade_decisions_total\{{.*"{limit}".*"admitted".*\}} (\S+)$', node.get("/metrics"), re.MULTILINE)))

    for limit, before in {caller.limit: admitted(caller.limit) for caller in callers}.items():
        until(lambda limit=limit, before=before: admitted(limit) > before, f"{limit} asks {node.name}")


def bills_each_call_once(node: Any, callers: list[Caller]) -> None:
    for caller in callers:
        served = caller.said.count("true")
        listed = until(lambda limit=caller.limit: (told := node.run("usage", limit, "--csv"))[0] == 0 and told[1], "all shards list")
        billed = [float(row["used"]) for row in csv.DictReader(listed.splitlines())]
        assert set(billed) == {1} and len(billed) >= served, caller.limit


@pytest.mark.parametrize(("number", "how"), [(0, signal.SIGKILL), (1, signal.SIGSTOP), (2, signal.SIGKILL)])
def test_clients_leave_a_dead_node_and_return(world: tuple[list[Any], list[Caller]], number: int, how: signal.Signals) -> None:
    nodes, callers = world
    victim = nodes[number]
    all_ask(victim, callers)
    victim.process.send_signal(how)
    all_decide(callers, how.name)
    victim.end(signal.SIGKILL)
    victim.start()
    victim.await_ready()
    all_ask(victim, callers)
    bills_each_call_once(victim, callers)


def test_clients_leave_a_drained_node(world: tuple[list[Any], list[Caller]]) -> None:
    nodes, callers = world
    nodes[0].cli("drain")
    all_decide(callers, "a drain")
    assert Redis(nodes[0].redis).ask("BRIGADE.ACQUIRE", callers[0].limit, "KEY", "a", lines=0)[0].startswith(b"-UNAVAILABLE")
    bills_each_call_once(nodes[1], callers)
