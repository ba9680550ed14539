"""Wall clocks for real nodes, so that no test depends on the date. A process has such a clock if its environment has the
clock's `environment`, and it is not linked statically. Its other clocks stay as they are."""

import datetime
import mmap
import os
import pathlib
import struct
import subprocess
import tempfile
import time
import zlib

# libfaketime cannot be loaded beside jemalloc, which reads the clock before that library is ready.
# CLOCK_SHIFT is a number of seconds, or the path of a file that holds one.
SOURCE = """
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
static long fixed_s;
static const volatile long* ahead_s = &fixed_s;
static int (*read_clock)(clockid_t, struct timespec*);
__attribute__((constructor)) static void set_up(void) {
  const char* shift = getenv("CLOCK_SHIFT");
  read_clock = dlsym(RTLD_NEXT, "clock_gettime");
  if (shift && *shift == '/') {
    ahead_s = mmap(0, sizeof *ahead_s, PROT_READ, MAP_SHARED, open(shift, O_RDONLY | O_CLOEXEC), 0);
  } else if (shift) {
    fixed_s = atol(shift);
  }
}
int clock_gettime(clockid_t clock, struct timespec* time) {
  const int result = read_clock ? read_clock(clock, time) : syscall(SYS_clock_gettime, clock, time);
  time->tv_sec += clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE ? *ahead_s : 0;
  return result;
}
"""


def unix_time(utc: str) -> float:
    return datetime.datetime.fromisoformat(f"{utc}+00:00").timestamp()


def can_shift(program: str) -> bool:
    """Whether the program names a dynamic loader."""
    with open(program, "rb") as file:
        return b"/ld-" in file.read(4096)


def library(source: str = SOURCE) -> str:
    cache = os.environ.get("BRIGADE_CACHE") or f"{os.environ.get('XDG_CACHE_HOME') or pathlib.Path.home() / '.cache'}/brigade"
    path = pathlib.Path(cache, f"clock-shift-{zlib.crc32(source.encode()):08x}.so")
    if not path.exists():
        path.parent.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=path.parent) as folder:  # other tests may build it at the same time
            subprocess.run(["cc", "-O2", "-shared", "-fPIC", "-o", f"{folder}/new", "-xc", "-"], input=source, text=True, check=True)
            os.replace(f"{folder}/new", path)
    return str(path)


def shifted_environment(shift: int | pathlib.Path) -> dict[str, str]:
    return {"LD_PRELOAD": library(), "CLOCK_SHIFT": str(shift)}


class ShiftedClock:
    """A clock that a test can set while its nodes run."""

    def __init__(self, folder: pathlib.Path, utc: str) -> None:
        shift = folder.absolute() / "clock-shift"
        shift.write_bytes(bytes(8))
        with shift.open("r+b") as file:
            self._shift = mmap.mmap(file.fileno(), 0)
        self.environment = shifted_environment(shift)
        self.set(utc)

    def set(self, utc: str) -> None:
        self._shift[:] = struct.pack("q", round(unix_time(utc) - time.time()))

    def now(self) -> float:
        return time.time() + int(struct.unpack("q", self._shift)[0])
