"""Many callers that wait, each on its own connection, and ask again once they are answered.

  waiters.py LIMIT COUNT keys|no-keys RAMP_SECONDS PORT...

They begin evenly within RAMP_SECONDS. The nodes' metrics tell what became of them.
"""
import os
import resource
import selectors
import socket
import sys
import time

WAIT_MS = 60_000


def request(limit: str, key: str | None) -> bytes:
    words = ["BRIGADE.ACQUIRE", limit, "WAIT", str(WAIT_MS), *(["KEY", key] if key else [])]
    return (f"*{len(words)}\r\n" + "".join(f"${len(word)}\r\n{word}\r\n" for word in words)).encode()


def connect(number: int, ports: list[str]) -> socket.socket:
    """From several addresses, since one may have only half of a node's connections."""
    return socket.create_connection(("127.0.0.1", int(ports[number % len(ports)])), source_address=(f"127.0.0.{2 + number % 10}", 0))


def main() -> None:
    limit, count, keys, ramp, *ports = sys.argv[1:]
    _, most_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    callers = selectors.DefaultSelector()
    unstarted = [callers.register(connect(number, ports), selectors.EVENT_READ, request(limit, str(number) if keys == "keys" else None))
                 for number in range(int(count))]
    ramp_ends = time.monotonic() + float(ramp)
    while True:
        due = [key for key, _ in callers.select(0.001 if unstarted else None)]
        for key in due:
            reply = os.read(key.fd, 4096)
            if not reply.startswith((b"*", b"-UNAVAILABLE")):  # the client packages ask again after that, too
                sys.exit(f"a waiter was answered {reply!r}")
        while unstarted and len(unstarted) > int(count) * (ramp_ends - time.monotonic()) / float(ramp):
            due.append(unstarted.pop())
            if not unstarted:
                print("all wait", flush=True)
        for key in due:
            os.write(key.fd, key.data)


if __name__ == "__main__":
    main()
