"""A PostgreSQL server on the loopback, whose user `shop` needs no password."""

import contextlib
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile
from collections.abc import Iterator

from lib.nodes import HOST, free_ports, until

PROGRAMS = max(pathlib.Path("/usr/lib/postgresql").glob("*/bin"), default=None)


@contextlib.contextmanager
def database() -> Iterator[int]:
    """Its port. The database is `postgres`."""
    assert PROGRAMS, "run scripts/setup frameworks"
    user = "nobody" if os.geteuid() == 0 else None  # it refuses to run as root
    (port,) = free_ports(1)
    with tempfile.TemporaryDirectory() as folder:
        if user:
            shutil.chown(folder, user)
        subprocess.run([PROGRAMS / "initdb", "-D", "data", "-U", "shop", "-A", "trust", "--no-sync", "--no-locale", "-E", "UTF8"],
                       cwd=folder, user=user, check=True, capture_output=True)
        server = subprocess.Popen([PROGRAMS / "postgres", "-D", "data", "-h", HOST, "-p", str(port), "-k", "", "-F", "-B", "16MB"],
                                  cwd=folder, user=user, stderr=subprocess.DEVNULL)
        try:
            until(lambda: subprocess.run([PROGRAMS / "pg_isready", "-qh", HOST, "-p", str(port)], check=False).returncode == 0, "PostgreSQL is up")
            yield port
        finally:
            server.send_signal(signal.SIGQUIT)
            server.wait()
