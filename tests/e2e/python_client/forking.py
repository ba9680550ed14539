"""Under gevent, waits at the node that is its argument, forks a child that idles, and prints how further calls fare."""

import os
import socket
import sys

import gevent.monkey

gevent.monkey.patch_all()

from brigade import Client  # noqa: E402 (gevent patches first)

client = Client(sys.argv[1], timeout_ms=60_000)
client.acquire("paced", "any", wait_ms=60_000)
parent, child = socket.socketpair()
if os.fork() == 0:
    parent.close()
    child.recv(1)  # until the parent ends
    os._exit(0)
calls = [gevent.spawn(client.acquire, "paced", "any", wait_ms=60_000) for _ in range(10)]
while not all(call.ready() for call in calls):
    gevent.sleep(0.001)
    gevent.monkey.get_original("time", "sleep")(0.2)  # only the child could read an answer meanwhile
print(sum(call.get().decided and call.get().admitted for call in calls), "admitted,", client.counts.failovers, "failovers")
