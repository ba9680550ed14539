"""Makes a test that is told to stop take its processes with it."""

import atexit
import contextlib
import os
import pathlib
import signal
import sys

CLEANUP_SECONDS = 30
SIGNALS = (signal.SIGTERM, signal.SIGHUP)


def descendants(pid):
    found = []
    with contextlib.suppress(OSError):  # it may end meanwhile
        for children in pathlib.Path(f"/proc/{pid}/task").glob("*/children"):
            for child in map(int, children.read_text().split()):
                found += [child, *descendants(child)]
    return found


def kill_descendants():
    for pid in descendants(os.getpid()):
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)


def stop(number, _frame):
    """Unwinds the main thread, so that folders are removed. Other threads may start nodes again, or never end."""
    def give_up(*_):
        kill_descendants()
        os._exit(128 + number)

    for one in SIGNALS:
        signal.signal(one, lambda *_: None)
    signal.signal(signal.SIGALRM, give_up)
    signal.alarm(CLEANUP_SECONDS)
    atexit.register(kill_descendants)
    kill_descendants()
    sys.exit(128 + number)


def stop_cleanly_at_signals():
    for number in SIGNALS:
        signal.signal(number, stop)
