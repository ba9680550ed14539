"""Clusters whose time a test can run fast. All clocks of their nodes show one number, which moves by a small step, and only
when every thread of every node sleeps. So a busy machine makes the test slower, but causes no timeout and no election."""

import contextlib
import ctypes
import mmap
import os
import pathlib
import signal
import tempfile
import threading
import time
from collections.abc import Iterator

import pytest

from lib.nodes import BRIGADE, HOST, PATIENCE, Node, free_ports, running, until
from lib.shifted_clock import can_shift, library, unix_time

# PACED_CLOCK is a file with the Unix time in nanoseconds. SIGURG tells the node's loop that it has moved.
SOURCE = """
#define _GNU_SOURCE
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>
#define SECOND 1000000000L
#define BOOTED (1700000000L * SECOND)
static const volatile long* now;
static __thread int timer = -1;
static __thread long due;
static void wake(int signal) {}
__attribute__((constructor)) static void set_up(void) {
  sigset_t moved;
  sigemptyset(&moved);
  sigaddset(&moved, SIGURG);
  sigprocmask(SIG_BLOCK, &moved, 0);
  signal(SIGURG, wake);
  now = mmap(0, sizeof *now, PROT_READ, MAP_SHARED, open(getenv("PACED_CLOCK"), O_RDONLY | O_CLOEXEC), 0);
}
int clock_gettime(clockid_t clock, struct timespec* time) {
  if (!now || clock < 0 || clock == CLOCK_PROCESS_CPUTIME_ID || clock == CLOCK_THREAD_CPUTIME_ID) {
    return syscall(SYS_clock_gettime, clock, time);
  }
  const long shown = *now - (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE ? 0 : BOOTED);
  *time = (struct timespec){shown / SECOND, shown % SECOND};
  return 0;
}
int timerfd_settime(int file, int flags, const struct itimerspec* value, struct itimerspec* old) {
  if (gettid() != getpid()) return syscall(SYS_timerfd_settime, file, flags, value, old);
  timer = file;
  due = (flags & TFD_TIMER_ABSTIME ? BOOTED : *now) + value->it_value.tv_sec * SECOND + value->it_value.tv_nsec;
  return syscall(SYS_timerfd_settime, file, 0, &(struct itimerspec){}, old);
}
int epoll_wait(int poller, struct epoll_event* events, int most, int ms) {
  sigset_t mask;
  if (timer < 0) return epoll_pwait(poller, events, most, ms, 0);
  if (due <= *now) syscall(SYS_timerfd_settime, timer, TFD_TIMER_ABSTIME, &(struct itimerspec){.it_value.tv_nsec = 1}, 0);
  sigprocmask(SIG_BLOCK, 0, &mask);
  sigdelset(&mask, SIGURG);
  return epoll_pwait(poller, events, most, ms, &mask);
}
int fsync(int file) { return 0; }
int fdatasync(int file) { return 0; }
"""
SLOW_STEP = 0.01
FAST_STEP = 0.5  # less than the shortest election timeout


class PacedCluster:
    """Its time goes at about the real speed, except in `pass_time`."""

    def __init__(self, folder: str, utc: str, hosts: int, guests: int, flags: tuple[str, ...]) -> None:
        path = pathlib.Path(folder, "clock")
        path.write_bytes(bytes(8))
        with path.open("r+b") as file:
            self._now_ns = ctypes.c_int64.from_buffer(mmap.mmap(file.fileno(), 0))
        self._now_ns.value = round(unix_time(utc)) * 10**9
        self._stepping = threading.Lock()
        ports = [free_ports(3) for _ in range(hosts + guests)]
        seeds = ",".join(f"{HOST}:{own[0]}" for own in ports[:hosts])
        within = ("env", f"LD_PRELOAD={library(SOURCE)}", f"PACED_CLOCK={path}")
        self.hosts = [Node(folder, f"n{i + 1}", seeds, own, *flags, within=within) for i, own in enumerate(ports[:hosts])]
        self.guests = [Node(folder, f"g{i + 1}", seeds, own, "--guest", within=within) for i, own in enumerate(ports[hosts:])]

    def now(self) -> float:
        return self._now_ns.value / 1e9

    def pass_time(self, seconds: float) -> None:
        """A fast step outlasts an owner's authority. So the last second goes slower, and owners do what has become due."""
        self._step(seconds - 1, FAST_STEP)
        self._step(min(seconds, 1), 0.1)

    def restart(self, node: Node) -> None:
        """As in a rolling restart."""
        until(lambda: node.run("health", "--cluster")[0] == 0, f"{node.name} may stop")
        assert node.end() == 0
        node.start()
        node.await_ready()

    def keep_time(self, ended: threading.Event) -> None:
        while not ended.wait(SLOW_STEP):
            self._step(SLOW_STEP, SLOW_STEP)

    def _step(self, seconds: float, step: float) -> None:
        with self._stepping, contextlib.ExitStack() as stack:
            processes = [node.process for node in self.hosts + self.guests if node.alive()]
            states = []
            for process in processes:
                with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                    for thread in pathlib.Path(f"/proc/{process.pid}/task").iterdir():
                        states.append(stack.enter_context((thread / "stat").open("rb", buffering=0)).fileno())
            end = self._now_ns.value + round(seconds * 1e9)
            while self._now_ns.value < end:
                await_sleep(states)
                self._now_ns.value = min(end, self._now_ns.value + round(step * 1e9))
                for process in processes:
                    process.send_signal(signal.SIGURG)


def is_busy(state: int) -> bool:
    with contextlib.suppress(ProcessLookupError):
        return os.pread(state, 64, 0).rpartition(b") ")[2][:1] in (b"R", b"D")
    return False


def await_sleep(states: list[int]) -> None:
    deadline = time.monotonic() + PATIENCE
    while (busy := next(filter(is_busy, states), None)) is not None:
        while is_busy(busy):
            assert time.monotonic() < deadline, "a node never sleeps"
            time.sleep(0.0005)


@contextlib.contextmanager
def paced_cluster(*flags: str, limits: str, hosts: int = 3, guests: int = 0, utc: str = "2027-01-13T12:05:00") -> Iterator[PacedCluster]:
    """Nodes that are ready, with these limits (YAML). The flags are those of the hosts."""
    if not can_shift(BRIGADE):
        pytest.skip("the clock of a static program cannot be shifted")
    with tempfile.TemporaryDirectory() as folder:
        paced, ended = PacedCluster(folder, utc, hosts, guests, flags), threading.Event()
        keeper = threading.Thread(target=paced.keep_time, args=(ended,))
        keeper.start()
        try:
            with running(paced.hosts + paced.guests):
                paced.hosts[0].cli("limit", "apply", "-", stdin=limits)
                paced.pass_time(5)  # until every node knows the limits, and every leader has authority
                yield paced
        finally:
            ended.set()
            keeper.join()
