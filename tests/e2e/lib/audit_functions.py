"""Runs a shop of tests/e2e/audit as AWS Lambda runs a function: audit_functions.py ADAPTER PORT NODES ROUTE...

An instance gets one event at a time, and is frozen from its result until the next. It does not learn that a visitor has left.
Events come on its standard input and results go to the file descriptor RESULTS, so its output is still the ledger.
"""

import asyncio
import contextlib
import json
import os
import pathlib
import signal
import sys
from typing import Any

SHOPS = pathlib.Path(__file__).resolve().parents[1] / "audit_shops"
ADAPTERS = {"serverless-http": "express", "@codegenie/serverless-express": "express", "@fastify/aws-lambda": "fastify", "mangum": "fastapi"}
INSTANCES = 8
OTHERS_EVERY = 0.02  # seconds between the requests of other customers, which thaw an instance for a moment
OTHERS = "call=other&key=other&cost=0"  # as a POST, so that no handler serves them


class Instance:
    def __init__(self, process: asyncio.subprocess.Process, results: asyncio.StreamReader) -> None:
        self.process, self._results = process, results

    @classmethod
    async def start(cls, adapter: str, nodes: str, *routes: str) -> Instance:
        program = [sys.executable, SHOPS / "shop.py"] if adapter == "mangum" else ["node", SHOPS / "shop.js"]
        (ours, theirs), results = os.pipe(), asyncio.StreamReader()
        process = await asyncio.create_subprocess_exec(
            "setpriv", "--pdeathsig", "KILL", *program, ADAPTERS[adapter], "0", nodes, *routes, stdin=asyncio.subprocess.PIPE,
            pass_fds=[theirs], env={**os.environ, "ADAPTER": adapter, "RESULTS": str(theirs), "AWS_LAMBDA_FUNCTION_NAME": "shop"})
        os.close(theirs)
        await asyncio.get_running_loop().connect_read_pipe(lambda: asyncio.StreamReaderProtocol(results), os.fdopen(ours, "rb"))
        return cls(process, results)

    def send(self, method: str, target: str) -> None:
        path, _, query = target.partition("?")
        event = {"version": "2.0", "rawPath": path, "rawQueryString": query, "headers": {"host": "shop"},
                 "queryStringParameters": dict(pair.split("=") for pair in query.split("&")),
                 "requestContext": {"http": {"method": method, "path": path, "sourceIp": "192.0.2.1"}}}
        self.process.send_signal(signal.SIGCONT)
        assert self.process.stdin
        self.process.stdin.write(f"{json.dumps(event)}\n".encode())

    async def invoke(self, method: str, target: str) -> Any:
        self.send(method, target)
        result = json.loads(await self._results.readline())
        self.process.send_signal(signal.SIGSTOP)
        return result


async def serve(adapter: str, port: str, nodes: str, *routes: str) -> None:
    idle: asyncio.Queue[Instance] = asyncio.Queue()

    async def invoke(method: str, target: str) -> Any:
        instance = await idle.get()
        result = await instance.invoke(method, target)
        idle.put_nowait(instance)
        return result

    async def visit(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.suppress(OSError, asyncio.IncompleteReadError), contextlib.closing(writer):
            method, target, *_ = (await reader.readuntil(b"\r\n\r\n")).decode().split()
            result = await invoke(method, target)
            headers = "".join(f"{name}: {value}\r\n" for name, value in result.get("headers", {}).items())
            writer.write(f"HTTP/1.1 {result['statusCode']} -\r\n{headers}\r\n{result.get('body', '')}".encode())

    for _ in range(INSTANCES):
        instance = await Instance.start(adapter, nodes, *routes)
        await instance.invoke("POST", f"{routes[0]}?{OTHERS}")
        idle.put_nowait(instance)
    async with await asyncio.start_server(visit, "127.0.0.1", int(port)):
        while True:
            await asyncio.sleep(OTHERS_EVERY)
            await invoke("POST", f"{routes[0]}?{OTHERS}")


if __name__ == "__main__":
    asyncio.run(serve(*sys.argv[1:]))
