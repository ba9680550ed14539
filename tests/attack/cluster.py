"""The nodes under attack: each a process on a host of its own, which can be killed or paused, and whose disk can stand
still."""

import contextlib
import os
import signal
import subprocess
import time

from lib.nodes import ENDS_WITHIN, Node
from lib.stalls import Stalls
from network import Network, command

PORTS = (7420, 7421, 7422)
READY_WITHIN = 90.0
DISK_SIZE = "256M"


class Host(Node):
    """A node that knows whether it is meant to run."""

    def __init__(self, folder, number, count, *flags):
        seeds = ",".join(f"{Network.address(i)}:{PORTS[0]}" for i in range(1, count + 1))
        super().__init__(folder, f"n{number}", seeds, PORTS, "--insecure", *flags, host=Network.address(number),
                         within=Network.within(number))
        self.number = number
        self.data = os.path.join(folder, self.name)
        self.meant_to_run = False

    def start(self):
        """Waits for the end of the process before, if that was told to stop."""
        if self.process is not None and not self.meant_to_run:
            self.process.wait(timeout=ENDS_WITHIN)
        super().start()
        self.meant_to_run = True

    def tell(self, how):
        """Sends a signal; does not wait for what it does."""
        if how in (signal.SIGKILL, signal.SIGTERM):
            self.meant_to_run = False
        if self.alive():
            self.process.send_signal(how)

    def kill(self):
        self.tell(signal.SIGKILL)
        self.process.wait()

    def ended_by_itself(self):
        return self.meant_to_run and not self.alive()

    def is_ready(self):
        return self.alive() and self.ready()

    def put_on_own_disk(self):
        """Its data directory becomes a file system of its own, in a file without a name that is gone with it."""
        image = self.data + ".disk"
        os.makedirs(self.data, exist_ok=True)
        command("truncate", "-s", DISK_SIZE, image)
        command("mkfs.ext4", "-q", image)
        command("mount", "-o", "loop", image, self.data)
        os.remove(image)
        os.rmdir(os.path.join(self.data, "lost+found"))

    def stop_disk(self, seconds):
        """The disk writes nothing for so long, and then goes on, even if this program has ended meanwhile."""
        subprocess.Popen(["sh", "-c", 'fsfreeze -f "$0" && sleep "$1"; fsfreeze -u "$0"', self.data, str(seconds)],
                         stderr=subprocess.DEVNULL, start_new_session=True)

    def release_disk(self):
        if os.path.ismount(self.data):
            for words in (("fsfreeze", "-u", self.data), ("umount", "-l", self.data)):
                subprocess.run(words, stderr=subprocess.DEVNULL)


class Cluster:
    """Nodes n1, n2, ... on a network of their own; a process has one. As a context: they are ready at its begin, and
    killed at its end."""

    def __init__(self, folder, count, *flags, own_disks=False):
        self.network = Network(count)
        self.hosts = [Host(folder, number, count, *flags) for number in self.network.numbers]
        self.own_disks = own_disks

    def __enter__(self):
        try:
            for host in self.hosts:
                if self.own_disks:
                    host.put_on_own_disk()
                host.start()
            for host in self.hosts:
                host.await_ready()
        except BaseException:
            self.__exit__()
            raise
        self.stalls = Stalls(self.hosts)
        return self

    def __exit__(self, *_):
        for host in self.hosts:
            host.release_disk()
            if host.alive():
                host.kill()

    def declare(self, limits):
        """Limits as YAML; returns when all nodes serve them."""
        self.hosts[0].cli("limit", "apply", "-", stdin=limits)

    def seconds_until_ready(self, hosts=None, within=READY_WITHIN):
        """None if that takes longer, or if one of them has ended."""
        hosts = hosts or self.hosts
        begun = time.monotonic()
        while not all(host.is_ready() for host in hosts):
            if time.monotonic() - begun > within or any(host.ended_by_itself() for host in hosts):
                return None
            time.sleep(0.05)
        return time.monotonic() - begun

    def leader_of(self, limit):
        """The host that leads the shard of this limit, or None while nobody does."""
        with contextlib.suppress(OSError):
            status = self.hosts[0].get("/v1/status")
            shard = next(known["shard"] for known in status["limits"] if known["name"] == limit)
            leader = next(known["leader"] for known in status["shards"] if known["id"] == shard)
            return next((host for host in self.hosts if host.name == leader), None)
        return None
