"""A fresh Debian 12 with systemd, in a folder and with no network: for the programs beside this file that install
something. Needs root, debootstrap and systemd-container."""

import contextlib
import os
import pathlib
import subprocess
import tempfile
import time

MIRROR = os.environ.get("DEBIAN_MIRROR", "http://deb.debian.org/debian")


def lacking():
    """Why there can be none on this machine; empty if there can."""
    if os.geteuid() != 0:
        return "it takes root"
    for program, package in (("debootstrap", "debootstrap"), ("systemd-nspawn", "systemd-container")):
        if subprocess.run(["which", program], capture_output=True).returncode:
            return f"{package} is not installed"
    return ""


class Debian:
    def __init__(self, folder):
        self.root = pathlib.Path(folder)
        self.machine = None

    def boot(self):
        with open(f"{self.root}.log", "wb") as log:
            self.machine = subprocess.Popen(
                ["systemd-nspawn", "--quiet", "--directory", str(self.root), "--private-network", "--register=no",
                 "--keep-unit", "--console=pipe", "--boot"], stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        deadline = time.monotonic() + 60
        while self.run("systemctl is-system-running").stdout.strip() not in ("running", "degraded"):
            assert time.monotonic() < deadline and self.machine.poll() is None, self.said()
            time.sleep(0.2)

    def said(self):
        return pathlib.Path(f"{self.root}.log").read_text(errors="replace")[-3000:]

    def run(self, command, cwd="/root"):
        """As its root, in the booted machine."""
        children = pathlib.Path(f"/proc/{self.machine.pid}/task/{self.machine.pid}/children").read_text().split()
        inside = ["nsenter", "--target", children[0], "--all"] if children else ["false"]
        environment = {"PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME": "/root",
                       "LC_ALL": "C.UTF-8", "DEBIAN_FRONTEND": "noninteractive"}
        return subprocess.run([*inside, "sh", "-c", f"cd {cwd} && {command}"], capture_output=True, text=True, timeout=120,
                              env=environment)

    def stop(self):
        if self.machine and self.machine.poll() is None:
            self.machine.terminate()
            with contextlib.suppress(subprocess.TimeoutExpired):
                self.machine.wait(timeout=30)
            self.machine.kill()
            self.machine.wait()


@contextlib.contextmanager
def debian():
    with tempfile.TemporaryDirectory(prefix="brigade-debian-") as folder:
        machine = Debian(os.path.join(folder, "root"))
        made = subprocess.run(["debootstrap", "--variant=minbase", "--include=systemd,systemd-sysv", "bookworm",
                               str(machine.root), MIRROR], capture_output=True, text=True)
        assert made.returncode == 0, made.stdout[-3000:]
        try:
            machine.boot()
            yield machine
        finally:
            machine.stop()
