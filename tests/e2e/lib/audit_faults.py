"""The nodes of tests/e2e/audit, and what goes wrong with them and on the way to them."""

import asyncio
import contextlib
import dataclasses
import os
import signal
import time

from lib.nodes import HOST, Node, running
from lib.old_backup import OLD_BACKUP
from lib.slow_disk import slow_disk_environment

TROUBLES = ("slow syncs", "late answers", "late requests", "lost answers", "no connection")


@dataclasses.dataclass
class Exchange:
    """A client's command and its reply. The times are when the relay got them, or the end of the connection."""
    node: str
    command: list
    sent: float
    reply: list | None = None
    answered: float | None = None


async def read_value(reader):
    """A value of the Redis protocol as it was written, and its words."""
    head = await reader.readuntil(b"\r\n")
    if head.startswith(b"*"):
        items = [await read_value(reader) for _ in range(int(head[1:]))]
        return head + b"".join(raw for raw, _ in items), [word for _, words in items for word in words]
    if head.startswith(b"$") and head != b"$-1\r\n":
        text = await reader.readexactly(int(head[1:]) + 2)
        return head + text, [text[:-2].decode(errors="replace")]
    return head, [head[:-2].decode()]


def found_for(seed, nodes):
    """Every third seed gets a cluster in which each limit of a key has its own owner."""
    if seed % 3 == 0:
        with running(nodes):
            nodes[0].cli("restore", OLD_BACKUP, "--replace", "--yes")  # the next start declares the rules again


class TroubledNode(Node):
    """Clients reach it through a relay, which notes their commands."""

    def __init__(self, folder, name, *rest, clock):
        super().__init__(folder, name, *rest)
        self.clock, self.slow = clock, folder / f"{name}.slow"
        self.trouble, self.delay, self.exchanges = None, 0, []
        self.tasks = []  # asyncio holds them only weakly

    def environment(self):
        return {**os.environ, **self.clock.environment, **slow_disk_environment(self.slow)}

    def suffer(self, trouble, delay=0):
        self.trouble, self.delay = trouble, delay
        self.slow.touch() if trouble == "slow syncs" else self.slow.unlink(missing_ok=True)

    async def open_relay(self):
        """Returns its address."""
        self.server = await asyncio.start_server(self.relay, HOST, 0)
        return f"{HOST}:{self.server.sockets[0].getsockname()[1]}"

    async def relay(self, from_client, to_client):
        self.tasks.append(asyncio.current_task())
        waiting = []

        def note_command(words):
            waiting.append(Exchange(self.name, words, self.clock.now()))
            self.exchanges.append(waiting[-1])
            return self.trouble != "no connection"

        def note_reply(words):
            if waiting:
                exchange = waiting.pop(0)
                exchange.reply, exchange.answered = words, self.clock.now()
            return self.trouble != "lost answers" or words == ["+PONG"]

        with contextlib.suppress(OSError, asyncio.CancelledError), contextlib.closing(to_client):
            from_node, to_node = await asyncio.open_connection(*self.redis)
            with contextlib.closing(to_node):
                await asyncio.gather(self.carry(from_client, to_node, "late requests", note_command),
                                     self.carry(from_node, to_client, "late answers", note_reply))
        for exchange in waiting:
            exchange.answered = self.clock.now()

    async def carry(self, reader, writer, late, passes):
        """Keeps the order, also of the end. A PING is never late: after a late one, a client would send nothing."""
        queue = asyncio.Queue()

        async def deliver():
            with contextlib.suppress(OSError):
                while item := await queue.get():
                    await asyncio.sleep(item[0] - time.monotonic())
                    writer.is_closing() or writer.write(item[1])
                writer.write_eof()

        delivering = asyncio.create_task(deliver())
        with contextlib.suppress(OSError, asyncio.IncompleteReadError):
            while passes((value := await read_value(reader))[1]):
                is_late = self.trouble == late and value[1] not in (["PING"], ["+PONG"])
                queue.put_nowait((time.monotonic() + is_late * self.delay, value[0]))
        queue.put_nowait(None)
        await delivering


class Faults:
    """Times are in seconds after `zero`, on the nodes' clock."""

    def __init__(self, nodes, zero):
        self.nodes, self.zero, self.log = nodes, zero, []

    def now(self):
        return self.nodes[0].clock.now() - self.zero

    @contextlib.contextmanager
    def noted(self, what, nodes):
        begun = self.now()
        yield
        self.log.append((begun, self.now(), f"{what} at {', '.join(sorted(node.name for node in nodes))}"))

    async def trouble_links_and_disks(self, rng):
        """Each trouble once. One lasts across the zero, so that calls from before it are reported after it."""
        spans = ((-7, -5.8), (-5, -3.8), (-2.7, 0.5), (2, 3.2), (4, 5.2))
        for trouble, (begins, ends) in zip(rng.sample(TROUBLES, len(TROUBLES)), spans, strict=True):
            nodes, delay = rng.sample(self.nodes, rng.choice((1, 2, 3, 3))), rng.choice((0.1, 0.3, 0.8))
            await asyncio.sleep(begins - self.now())
            with self.noted(f"{trouble} by {delay} s" if trouble.startswith("late") else trouble, nodes):
                for node in nodes:
                    node.suffer(trouble, delay)
                await asyncio.sleep(ends - self.now())
                for node in nodes:
                    node.suffer(None)

    def trouble_processes(self, rng):
        for fault in rng.sample((self.roll, self.kill, self.pause), 3):
            time.sleep(rng.uniform(0.5, 2.5))
            fault(rng)

    def roll(self, rng):
        for node in rng.sample(self.nodes, len(self.nodes)):
            with self.noted("restart", [node]):
                assert node.end() == 0, f"{node.name} did not stop cleanly"
                node.start()
                node.await_ready()

    def kill(self, rng):
        nodes = rng.sample(self.nodes, rng.choice((1, 1, 1, 3)))
        with self.noted("kill -9", nodes):
            for node in nodes:
                assert node.end(signal.SIGKILL) == -signal.SIGKILL, f"{node.name} had ended by itself"
            time.sleep(rng.uniform(0, 1.5))
            for node in nodes:
                node.start()
            for node in nodes:
                node.await_ready()

    def pause(self, rng):
        node = rng.choice(self.nodes)
        with self.noted("pause", [node]):
            node.process.send_signal(signal.SIGSTOP)
            time.sleep(rng.choice((0.35, 1.5)))
            node.process.send_signal(signal.SIGCONT)
