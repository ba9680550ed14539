"""What scripts/release made, as those who install it meet it: the program alone in an empty root, as the image has it,
and docs/install.md and docs/deploy.md on a fresh Debian with systemd, command by command. Run by `packages --release`."""

import os
import pathlib
import platform
import re
import shutil
import socket
import struct
import subprocess
import tempfile
import threading
import time

from lib import debian, nodes
from lib.skips import skip_part

ROOT = pathlib.Path(__file__).resolve().parents[3]
PACKAGES = ROOT / "build/packages"
USER = 65532
PROCESSORS = {"x86_64": "amd64", "aarch64": "arm64"}
HOST_BY_DNS = "node.brigade.test"
TOKYO_AHEAD = 9 * 3600


def section(title):
    """Its commands, for this machine's processor."""
    text = (ROOT / "docs/install.md").read_text().split(f"## {title}\n", 1)[1].split("\n## ", 1)[0]
    here = platform.machine()
    return re.findall(r"^    (.*)$", text.replace("x86_64", here).replace("amd64", PROCESSORS[here]), re.M)


def static(program):
    said = subprocess.run(["readelf", "-d", "-l", program], capture_output=True, text=True, check=True).stdout
    assert "(NEEDED)" not in said and "INTERP" not in said, said
    assert "BIND_NOW" in said or "NOW" in said, said
    assert str(ROOT).encode() not in pathlib.Path(program).read_bytes(), "it names the folder that it was built in"


class Names:
    """A name server for one name, at a loopback address of its own."""

    address = "127.0.0.153"

    def __init__(self):
        self.socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.socket.bind((self.address, 53))
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self):
        wanted = b"".join(bytes([len(part)]) + part.encode() for part in HOST_BY_DNS.split(".")) + b"\0"
        while True:
            asked, client = self.socket.recvfrom(512)
            name, kind = asked[12:12 + len(wanted)], asked[12 + len(wanted):14 + len(wanted)]
            known = name == wanted
            found = known and kind == b"\0\1"
            head = asked[:2] + struct.pack(">HHHHH", 0x8180 if known else 0x8183, 1, int(found), 0, 0)
            question = asked[12:asked.index(b"\0", 12) + 5]
            answer = struct.pack(">HHHIH4s", 0xC00C, 1, 1, 60, 4, socket.inet_aton("127.0.0.1")) if found else b""
            self.socket.sendto(head + question + answer, client)


def empty_root(image, machine, emulator=None):
    """The image's files as the root directory, its user, its command: but with ports of its own, on loopback."""
    processor = PROCESSORS[machine]
    with tempfile.TemporaryDirectory() as folder:
        root = pathlib.Path(folder, "root")
        shutil.copytree(image / processor, root)
        static(root / "brigade")
        (root / "data").mkdir()
        os.chown(root / "data", USER, USER)
        inside = ["chroot", f"--userspec={USER}:{USER}", str(root)]
        if emulator:
            shutil.copy(emulator, root / "emulator")
            inside.append("/emulator")
        # Modules of a machine's own C library, which are not for this one.
        (root / "etc").mkdir()
        (root / "etc/nsswitch.conf").write_text("hosts: mymachines resolve files\n")
        (root / "etc/hosts").write_text("127.0.0.1 node.in.hosts\n")
        (root / "etc/resolv.conf").write_text(f"nameserver {Names.address}\n")
        node = nodes.Node(folder, "image", "", nodes.free_ports(3))
        node.real_clock = True
        command = re.search(r'^CMD \["(.*)"\]$', (image / "Dockerfile").read_text(), re.M).group(1).split('", "')
        for door, port in node.ports.items():
            command = [re.sub(r"^\[::\]:742[12]$", f"127.0.0.1:{port}", word) if before == f"--{door}" else word
                       for before, word in zip(["", *command], command)]
        node.command = [*inside, "/brigade", *command, "--peer", f"127.0.0.1:{node.ports['peer']}"]
        said = subprocess.run([*inside, "/brigade", "--version"], capture_output=True, text=True, timeout=60).stdout
        head = subprocess.run(["git", "rev-parse", "HEAD"], cwd=ROOT, capture_output=True, text=True, check=True).stdout
        built = re.fullmatch(r"brigade \S+ \((\w+)(?:\+changes)?, \S+, (\S+)\)\n", said)
        assert built and head.startswith(built[1]) and built[2] == machine, f"{said.strip()}, but this is {head}"
        node.start()
        try:
            nodes.until(node.ready, f"{processor}: the program in an empty root is ready", 60)
            for host in ("127.0.0.1", "node.in.hosts", HOST_BY_DNS):
                done = subprocess.run([*inside, "/brigade", "health", "--node", f"{host}:{node.ports['http']}"],
                                      capture_output=True, text=True, timeout=60)
                assert done.stdout == "ready\n", (host, done)
            assert nodes.ask(node, {"limit": "nosuch"})[0] == 404
            reply = nodes.Redis(node.redis).ask("CL.THROTTLE", "user1", "15", "30", "60", lines=5)
            assert reply and reply[1:3] == [b":0\r\n", b":16\r\n"], reply
            subprocess.run([*inside, "/brigade", "limit", "apply", "-", "--node", node.http], text=True, timeout=60, check=True,
                           input="limits: [{name: day, window: day, burst: 1, time_zone: Asia/Tokyo}]")
            assert nodes.ask(node, {"limit": "day"})[0] == 200
            status, headers, _ = nodes.ask(node, {"limit": "day"})
            late = (time.time() + int(headers["Retry-After"]) + TOKYO_AHEAD + 60) % 86400 - 60
            assert status == 429 and abs(late) < 10, (status, late)
            assert node.end() == 0, node.said()
        finally:
            if node.alive():
                node.process.kill()
    print(f"packages: the program for {processor} in an empty root: " + said.strip())


def follow(machine, commands):
    for command in commands:
        if command == "brigade health":
            await_health(machine)
            continue
        if command.endswith("--data ./brigade-data"):  # in the foreground, at the addresses of the service
            command = f"systemctl stop brigade && timeout --preserve-status 3 {command}"
        done = machine.run(command)
        assert done.returncode == 0, (command, done)


def await_health(machine):
    nodes.until(lambda: machine.run("brigade health").stdout == "ready\n", "the node of the unit is ready")


def process(machine):
    return machine.run("systemctl show --property MainPID --value brigade").stdout.strip()


def ask(machine):
    """The node that systemd runs decides, as the user and with the rights that it should have."""
    limits = "limits: [{name: api, rate: 1/s, burst: 5}]"
    done = machine.run(f"echo '{limits}' | brigade limit apply - && brigade acquire api --cost 2 && systemctl reload brigade")
    assert done.returncode == 0, done
    own = f"/proc/{process(machine)}"
    shown = machine.run(f"stat -c %U {own}; stat -c '%U %a' /var/lib/brigade; grep ^Seccomp: {own}/status")
    assert shown.stdout.split() == ["brigade", "brigade", "700", "Seccomp:", "2"], shown


def deploy(machine):
    """docs/deploy.md for its first machine. The other two nodes run beside it, at other loopback addresses."""
    page = (ROOT / "docs/deploy.md").read_text().replace("amd64", PROCESSORS[platform.machine()]).replace("10.0.0.", "127.0.0.")
    settings, (install, *commands) = (page.split(f"```{kind}\n")[1].split("```")[0].splitlines() for kind in ("ini", "sh"))
    (machine.root / "root/node.conf").write_text("\n".join(settings))
    secrets = re.findall(r"^    \$ ((?:mkdir|brigade keys|brigade user) .*)", page, re.M)
    follow(machine, [install, *secrets, "cp secrets/keys secrets/users.yaml .", *commands])
    for n in (2, 3):
        doors = f"--peer 127.0.0.{n}:7420 --redis 127.0.0.{n}:7421 --http 127.0.0.{n}:7422"
        follow(machine, [f"systemd-run --unit n{n} brigade node --config /etc/brigade/node.conf --name n{n} --data /root/n{n} {doors}"])
    status = "brigade status --tls-ca secrets/ca.pem --token-file secrets/ops.token"
    nodes.until(lambda: "healthy: 3 nodes" in machine.run(status).stdout, "the cluster of docs/deploy.md is healthy")
    follow(machine, ["systemctl stop n2 n3"])


def on_debian():
    why = debian.lacking()
    if why:
        return skip_part("on a fresh Debian", why)
    with debian.debian() as machine:
        for path in [*PACKAGES.glob("*.deb"), *PACKAGES.glob("*.tar.gz")]:
            shutil.copy(path, machine.root / "root")
        *commands, purge = section("Debian package")
        follow(machine, commands)
        await_health(machine)
        ask(machine)
        before = process(machine)
        follow(machine, [commands[0] + " --reinstall"])
        assert process(machine) not in ("0", before), "an upgrade does not restart the node"
        follow(machine, [purge])
        deploy(machine)
        follow(machine, [purge])
        left = machine.run("ls -d /etc/brigade /var/lib/brigade /usr/bin/brigade; systemctl is-active brigade").stdout
        assert left == "inactive\n", left
        *commands, by_hand = section("Any other Linux")
        follow(machine, commands)
        await_health(machine)
        ask(machine)
        follow(machine, [by_hand])
    return None


def built_by_buildah(image):
    """Needs no service, no cgroups and no registry: what the Dockerfile says, and one container's files and user."""
    def buildah(*words):
        done = subprocess.run(["buildah", "--storage-driver=vfs", *words], capture_output=True, text=True, timeout=120)
        assert done.returncode == 0, done
        return done.stdout.strip()

    buildah("build", "--isolation=chroot", f"--build-arg=TARGETARCH={PROCESSORS[platform.machine()]}",
            "--tag=brigade-test", str(image))
    container = buildah("from", "brigade-test")
    try:
        said = buildah("run", "--isolation=chroot", container, "/brigade", "--version")
        alone = ["/brigade", "node", "--data=/data", *(f"--{door}=127.0.0.1:{port}" for door, port in
                                                      zip(("peer", "redis", "http"), nodes.free_ports(3)))]
        node = subprocess.Popen(["buildah", "--storage-driver=vfs", "run", "--isolation=chroot", container, *alone],
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        ready = next((line for line in node.stdout if line.startswith("ready ")), None)
        node.terminate()
        node.wait(60)  # a code of buildah's own
        assert ready, "the node of the image does not start"
    finally:
        buildah("rm", container)
        buildah("rmi", "brigade-test")
    print(f"packages: the image, built and run by buildah: {said}")


def containers(image):
    if subprocess.run("docker version", shell=True, capture_output=True).returncode:
        if os.geteuid() == 0 and shutil.which("buildah"):
            return built_by_buildah(image)
        return skip_part("the image in a container", "neither docker nor buildah runs here")
    try:
        for command in section("Container"):
            subprocess.run(command, shell=True, check=True, cwd=ROOT)
    finally:
        subprocess.run("docker rm --force brigade; docker volume rm brigade", shell=True, capture_output=True)
    return None


def main(machine=platform.machine()):
    subprocess.run(["sha256sum", "--quiet", "--check", "SHA256SUMS"], cwd=PACKAGES, check=True)
    image = ROOT / "build/image"
    native = machine == platform.machine()
    emulator = None if native else shutil.which(f"qemu-{machine}-static")
    if os.geteuid() != 0:
        skip_part(f"the program for {machine} in an empty root", "it takes root")
    elif not native and not emulator:
        skip_part(f"the program for {machine}", "qemu-user-static is not installed")
    else:
        Names()
        empty_root(image, machine, emulator)
    if native:
        containers(image)
        on_debian()
