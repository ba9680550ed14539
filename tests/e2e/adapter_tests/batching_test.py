"""The asyncio client writes concurrent calls together. A scripted server shows what arrives on which connection."""

import asyncio
import unittest

from brigade import AsyncClient
from brigade._resp import decode


class Batching(unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self):
        self.connections = []  # the commands of each
        server = await asyncio.start_server(self.serve, "127.0.0.1", 0)
        self.addCleanup(server.close)
        self.client = AsyncClient(f"127.0.0.1:{server.sockets[0].getsockname()[1]}", timeout_ms=30_000)
        self.addAsyncCleanup(self.client.close)

    async def serve(self, reader, writer):
        """Admits every request and reports its COST as what remains. A connection stops answering at the limit `stuck`."""
        commands, unread = [], b""
        self.connections.append(commands)
        self.addCleanup(writer.close)
        while part := await reader.read(65536):
            unread += part
            while found := unread and decode(unread):
                words, unread = found[0], unread[found[1]:]
                commands.append(words)
                if words[0] == "BRIGADE.SETTLE":  # of a slot that `stuck` may have taken
                    writer.write(b"-ERR no such reservation\r\n")
                elif all(limit != "stuck" for _, limit, *_ in commands):
                    writer.write(f"*5\r\n:1\r\n:{words[words.index('COST') + 1]}\r\n:-1\r\n$5\r\nlocal\r\n$-1\r\n".encode())

    async def test_concurrent_calls_share_a_connection_and_get_their_own_answers(self):
        decisions = await asyncio.gather(*(self.client.acquire("api", cost=cost) for cost in range(32)))
        self.assertEqual([decision.remaining for decision in decisions], list(range(32)))
        self.assertEqual(sorted(map(len, self.connections)), [1, 31])  # the first call did not know of the others

    async def test_a_limit_without_answers_does_not_hold_up_another(self):
        stuck = [asyncio.create_task(self.client.acquire("stuck")) for _ in range(2)]
        self.assertTrue((await asyncio.create_task(self.client.acquire("api"))).decided)
        await self.client.close()
        self.assertEqual([decision.decided for decision in await asyncio.gather(*stuck)], [False, False])
