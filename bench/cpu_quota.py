"""A cgroup of its own for one process, whose CPU quota can change."""
import contextlib
import pathlib
import tempfile
from collections.abc import Iterator

from measure import NotHere
from servers import Server

PERIOD_US = 100_000  # the kernel's default
MOUNT = pathlib.Path("/sys/fs/cgroup")


class CpuQuota:
    def __init__(self, folder: pathlib.Path) -> None:
        self._is_v2 = (folder / "cpu.max").exists()
        self._file = folder / ("cpu.max" if self._is_v2 else "cpu.cfs_quota_us")
        if not self._file.exists():
            raise NotHere(f"the cgroups in {folder.parent} have no CPU controller")

    def set(self, cores: float | None) -> None:
        """None lifts the quota."""
        unlimited = "max" if self._is_v2 else "-1"
        self._file.write_text(unlimited if cores is None else str(round(cores * PERIOD_US)))


@contextlib.contextmanager
def cpu_quota(server: Server) -> Iterator[CpuQuota]:
    """Kills the server at the end, since only an empty cgroup can be removed."""
    parent = MOUNT / "cpu" if (MOUNT / "cpu/cpu.cfs_quota_us").exists() else MOUNT
    try:
        folder = pathlib.Path(tempfile.mkdtemp(prefix="brigade-bench-", dir=parent))
    except OSError as error:
        raise NotHere(f"it needs the right to create a cgroup: {error}") from error
    try:
        folder.chmod(0o755)
        quota = CpuQuota(folder)
        (folder / "cgroup.procs").write_text(str(server.pid))
        yield quota
    finally:
        server.kill()
        folder.rmdir()
