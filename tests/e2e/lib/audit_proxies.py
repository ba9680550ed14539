"""The runs of tests/e2e/audit in which a proxy asks Brigade, with its recipe for a paid API and that recipe's timeouts.

The ledger has the requests that reached the service. A proxy reports nothing afterwards, so its bill may miss calls.
"""

import asyncio
import contextlib
import csv
import json
import pathlib
import random
import shutil
import signal
import tempfile
import time

from lib.audit_faults import Faults, TroubledNode, found_for
from lib.decisions import envoy_address
from lib.held_service import would_admit
from lib.nodes import HOST, PATIENCE, free_ports, running, until
from lib.paid_recipes import ENVOY_QUOTA, PaidService, Site, envoy_flags, paid_proxy
from lib.shifted_clock import ShiftedClock

# Each makes a few calls in a row, so that a call which is missed in one fault cannot hide one that is billed twice in another.
CUSTOMERS = [f"c{number}" for number in range(800)]
CALLS_EACH, PER_SECOND = 3, 60
QUOTA = 1_000_000
CHECKS = ("calls", "pace,calls", "pace,team,calls")
PAUSES = (0.35, 0.6, 1.5)  # seconds: each outlasts a proxy's timeout, and the last one all of its tries
COMPLAINTS_SHOWN = 10
STEADY_FOR = 3  # seconds, so that a bill does not pass while a second charge is on its way


def limits_file() -> str:
    """`pace` refuses most calls of a third of the customers, and `calls` runs out for another third."""
    quota = {"per": "key", "window": "year", "burst": QUOTA}
    return json.dumps({"limits": [
        {"name": "calls", "mode": "strict", **quota, "keys": {key: {"burst": CALLS_EACH - 1} for key in CUSTOMERS[0::3]}},
        {"name": "team", "mode": "strict", **quota},
        {"name": "pace", "per": "key", "rate": "100/s", "burst": 100, "keys": {key: {"rate": "1/s", "burst": 1} for key in CUSTOMERS[1::3]}}]})


class ProxyRun:
    def __init__(self, proxy: str, seed: int, folder: pathlib.Path) -> None:
        self.proxy, self.seed, self.folder = proxy, seed, folder
        self.check = ENVOY_QUOTA if proxy == "envoy" else CHECKS[seed % len(CHECKS)]
        clock, ports = ShiftedClock(folder, "2027-01-13T12:00:00"), free_ports(12)
        seeds = ",".join(f"{HOST}:{port}" for port in ports[:3])
        self.nodes = [TroubledNode(folder, f"n{i + 1}", seeds, ports[i:9:3], "--shards", "3", *envoy_flags(folder, QUOTA, ports[9 + i]), clock=clock)
                      for i in range(3)]
        self.faults, self.service = Faults(self.nodes, clock.now()), PaidService(CUSTOMERS)
        self.sent = 0

    def trouble(self) -> None:
        rng = random.Random(f"faults {self.seed}")
        for node, seconds in zip(self.nodes, rng.sample(PAUSES, len(PAUSES)), strict=True):
            time.sleep(2.5)
            with self.faults.noted("pause", [node]):
                node.process.send_signal(signal.SIGSTOP)
                time.sleep(seconds)
                node.process.send_signal(signal.SIGCONT)
        time.sleep(2.5)
        with self.faults.noted("slow syncs", self.nodes):
            for trouble, seconds in (("slow syncs", 1.2), (None, 0)):
                for node in self.nodes:
                    node.suffer(trouble)
                time.sleep(seconds)
        self.faults.trouble_processes(rng)
        time.sleep(2.5)

    async def visit(self, port: int, customer: str) -> None:
        reader, writer = await asyncio.open_connection(HOST, port)
        writer.write(f"GET / HTTP/1.1\r\nHost: shop\r\nX-Api-Key: sk_{customer}\r\nConnection: close\r\n\r\n".encode())
        with contextlib.closing(writer):
            await asyncio.wait_for(reader.read(), PATIENCE)

    async def traffic(self, port: int) -> None:
        rng = random.Random(self.seed)
        async with asyncio.TaskGroup() as tasks:
            trouble = tasks.create_task(asyncio.to_thread(self.trouble))
            while not trouble.done():
                tasks.create_task(self.visit(port, CUSTOMERS[self.sent // CALLS_EACH % len(CUSTOMERS)]))
                self.sent += 1
                await asyncio.sleep(rng.expovariate(PER_SECOND))

    def bills(self) -> list[dict[str, str]]:
        words = ("usage", *(limit for limit in self.check.split(",") if limit != "pace"), "--csv", "--period", "current")
        return list(csv.DictReader(until(lambda: (done := self.nodes[0].run(*words))[0] == 0 and done[1], "usage succeeds").splitlines()))

    def judge(self, bills: list[dict[str, str]]) -> list[str]:
        """No stated error excuses a strict bill. The exception is Envoy, whose calls have no id."""
        ledger = self.service.ledger()
        return [f"{line['limit']}, key {line['key'] or 'without its text'}: billed {line['used']} with error {line['error']}, "
                f"but the ledger has {ledger[line['key']]}"
                for line in bills if int(line["used"]) - (int(line["error"]) if self.proxy == "envoy" else 0) > ledger[line["key"]]]

    def audit(self, patience: float) -> tuple[int, list[str]]:
        """Returns the calls that are billed, and the complaints. Refunds go on in the background, so the bills get some time."""
        self.nodes[0].cli("limit", "apply", "-", stdin=limits_file())
        addresses = [envoy_address(node) if self.proxy == "envoy" else node.http for node in self.nodes]
        until(lambda: all(would_admit(node, limit, "first") for node in self.nodes for limit in self.check.split(",")), "the limits are served")
        with paid_proxy(self.proxy, Site(self.folder, self.service, addresses, self.check)) as port:
            asyncio.run(self.traffic(port))
            time.sleep(STEADY_FOR)
            deadline = time.monotonic() + patience
            while (complaints := self.judge(bills := self.bills())) and time.monotonic() < deadline:
                time.sleep(1)
        billed = sum(int(line["used"]) for line in bills if self.check.endswith(line["limit"]))
        return billed, complaints + ["fewer than half of the served calls are billed"] * (2 * billed <= self.service.ledger().total())


def proxy_passes(proxy: str, seed: int, patience: float) -> bool:
    run = ProxyRun(proxy, seed, pathlib.Path(tempfile.mkdtemp(prefix="brigade-audit-")))
    found_for(seed, run.nodes)
    with running(run.nodes), run.service:
        billed, complaints = run.audit(patience)
        run.service.shutdown()
    served = run.service.ledger().total()
    print(f"{'FAILED' if complaints else 'ok'}: {proxy} with {run.check}, seed {seed}: {served} of {run.sent} calls served, {billed} billed", flush=True)
    if complaints:
        print(*(f"  {begins:.2f} to {ends:.2f}  {what}" for begins, ends, what in run.faults.log), *complaints[:COMPLAINTS_SHOWN],
              f"{len(complaints)} complaints; the logs are in {run.folder}", sep="\n", flush=True)
    else:
        shutil.rmtree(run.folder)
    return not complaints
