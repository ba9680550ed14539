"""Runs the services of compose.yaml, each with a copy of the image's files and a network namespace: compose.py FILES FOLDER
The caller gives it network and mount namespaces of its own."""

import pathlib
import subprocess
import sys

import yaml
from lib.decisions import decided
from lib.nodes import Node, running


def shell(commands):
    subprocess.run(["sh", "-ec", commands], check=True)


def main(files, folder):
    services = yaml.safe_load(pathlib.Path("compose.yaml").read_text())["services"]
    hosts = {name: f"192.0.2.{number}" for number, name in enumerate(services, 2)}
    shell("mount -t tmpfs tmpfs /run; ip link add hub up type bridge; ip address add 192.0.2.1/24 dev hub")
    nodes, programs = [], []
    for name, service in services.items():
        shell(f"""cp -a {files} {folder}/{name}; chmod 755 {folder}/{name}
                  ip netns add {name}
                  ip link add {name} up master hub type veth peer name eth0 netns {name}
                  ip -n {name} address add {hosts[name]}/24 dev eth0
                  ip -n {name} link set eth0 up; ip -n {name} link set lo up""")
        pathlib.Path(folder, name, "etc/hosts").write_text("".join(f"{host} {one}\n" for one, host in hosts.items()))
        inside = ["ip", "netns", "exec", name, "chroot", "--userspec=65532:65532", f"{folder}/{name}"]
        node = Node(folder, name, "", [7420, *(int(port.rpartition(":")[2]) for port in service["ports"])], host=hosts[name])
        node.command, node.real_clock = [*inside, *service["entrypoint"], *service["command"]], True
        nodes.append(node)
        programs.append(" ".join([*inside, "/brigade"]))
    with running(nodes):
        shell(f"{programs[0]} health; {programs[1]} members --node n3:7422")
        shell(f"echo 'limits: [{{name: api, mode: strict, rate: 2/d, burst: 2}}]' | {programs[0]} limit apply -")
        assert [decided(node, {"limit": "api", "id": node.name})[0] for node in nodes] == [200, 200, 429]
    with running(nodes):
        assert decided(nodes[0], {"limit": "api", "id": "after a restart"})[0] == 429
    print("compose: ok")


if __name__ == "__main__":
    main(*sys.argv[1:])
