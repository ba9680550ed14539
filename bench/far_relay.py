#!/usr/bin/env python3
"""Puts nodes on one machine far apart: relays TCP and UDP on loopback, and delays all of it.

    far_relay.py MILLISECONDS LISTEN:TARGET...

The delay applies in each direction. Start each node with `--peer` at its target port and `--advertise` at its listening one."""
import asyncio
import contextlib
import sys
from collections.abc import Callable

HOST = "127.0.0.1"
DELAY_S = int(sys.argv[1]) / 1000
Address = tuple[str, int]


async def copy(source: asyncio.StreamReader, sink: asyncio.StreamWriter) -> None:
    def write(data: bytes) -> None:
        if not sink.is_closing():
            sink.write(data)

    loop = asyncio.get_running_loop()
    with contextlib.suppress(OSError):
        while data := await source.read(1 << 16):
            loop.call_later(DELAY_S, write, data)
    loop.call_later(DELAY_S, sink.close)


class Datagrams(asyncio.DatagramProtocol):
    def __init__(self, received: Callable[[bytes, Address], object]) -> None:
        self.received = received

    def datagram_received(self, data: bytes, addr: Address) -> None:
        asyncio.get_running_loop().call_later(DELAY_S, self.received, data, addr)


async def relay(listen: int, target: int) -> None:
    loop = asyncio.get_running_loop()
    towards: dict[Address, asyncio.DatagramTransport] = {}  # by sender, so that replies find their way back

    async def connect(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        try:
            node_reader, node_writer = await asyncio.open_connection(HOST, target)
        except OSError:
            writer.close()
            return
        await asyncio.gather(copy(reader, node_writer), copy(node_reader, writer))

    async def forward(data: bytes, sender: Address) -> None:
        if sender not in towards:
            back = Datagrams(lambda reply, _: front.sendto(reply, sender))
            towards[sender], _ = await loop.create_datagram_endpoint(lambda: back, remote_addr=(HOST, target))
        towards[sender].sendto(data)

    front, _ = await loop.create_datagram_endpoint(
        lambda: Datagrams(lambda data, sender: loop.create_task(forward(data, sender))), local_addr=(HOST, listen))
    await (await asyncio.start_server(connect, HOST, listen)).serve_forever()


async def main() -> None:
    await asyncio.gather(*(relay(*map(int, pair.split(":"))) for pair in sys.argv[2:]))


asyncio.run(main())
