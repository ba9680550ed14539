"""A wall clock for real nodes that a test can set while they run. Their other clocks stay as they are."""

import datetime
import mmap
import pathlib
import struct
import subprocess
import time

# libfaketime cannot be loaded beside jemalloc, which reads the clock before that library is ready.
SOURCE = """
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
static const volatile long* ahead_s;
__attribute__((constructor)) static void map(void) {
  ahead_s = mmap(0, sizeof *ahead_s, PROT_READ, MAP_SHARED, open(SHIFT_FILE, O_RDONLY | O_CLOEXEC), 0);
}
int clock_gettime(clockid_t clock, struct timespec* time) {
  const int result = syscall(SYS_clock_gettime, clock, time);
  time->tv_sec += ahead_s && (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE) ? *ahead_s : 0;
  return result;
}
"""


def unix_time(utc: str) -> float:
    return datetime.datetime.fromisoformat(f"{utc}+00:00").timestamp()


class ShiftedClock:
    """A process has this clock if its environment has `environment`, and it is not linked statically."""

    def __init__(self, folder: pathlib.Path, utc: str) -> None:
        shift, library = folder / "clock-shift", folder / "clock-shift.so"
        shift.write_bytes(bytes(8))
        with shift.open("r+b") as file:
            self._shift = mmap.mmap(file.fileno(), 0)
        subprocess.run(["cc", "-shared", "-fPIC", f'-DSHIFT_FILE="{shift}"', "-o", library, "-xc", "-"], input=SOURCE, text=True,
                       check=True)
        self.environment = {"LD_PRELOAD": str(library)}
        self.set(utc)

    def set(self, utc: str) -> None:
        self._shift[:] = struct.pack("q", round(unix_time(utc) - time.time()))

    def now(self) -> float:
        return time.time() + int(struct.unpack("q", self._shift)[0])
