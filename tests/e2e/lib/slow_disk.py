"""A disk for real nodes that a test can slow down while they run. The machine's own disk does not count."""

import pathlib

from lib.shifted_clock import library

SOURCE = """
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>
int fsync(int file) {
  struct stat flag;
  while (getenv("HUNG_WHILE") && stat(getenv("HUNG_WHILE"), &flag) == 0) usleep(100000);
  return stat(getenv("SLOW_WHILE"), &flag) == 0 ? usleep(flag.st_size > 0 ? 400000 : 200000) : 0;
}
int fdatasync(int file) { return fsync(file); }
"""


def slow_disk_environment(slow_while: pathlib.Path) -> dict[str, str]:
    """Each sync takes 200 ms while that file exists, or 400 ms if it has a text. It also loads the library of a ShiftedClock."""
    return {"LD_PRELOAD": f"{library()} {library(SOURCE)}", "SLOW_WHILE": str(slow_while)}


def hung_disk_environment(hung_while: pathlib.Path) -> dict[str, str]:
    """No sync ends while that file exists."""
    return {**slow_disk_environment(hung_while), "HUNG_WHILE": str(hung_while)}
