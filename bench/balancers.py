"""nginx and HAProxy in front of the servers of row 44, with the recipes in deploy/proxies."""
import os
import pathlib
import re
import shutil
import tempfile
from collections.abc import Sequence

from measure import CannotRun, NotHere
from servers import HOST, ROOT, Bench, Server, answers, await_true, free_ports

# The queue is short enough that a request which leaves it last is still answered in time. Within a class, the customer with the
# fewest open requests goes first.
CAPPED = """  default-server maxconn {}
  timeout queue 300ms
  http-request track-sc1 req.hdr(x-customer) table customers
  http-request set-priority-class sc1_conn_cur
  http-request set-priority-class sc1_conn_cur,add(1000) if {{ req.hdr(x-class) batch }}
"""
CUSTOMERS = "backend customers\n  stick-table type string size 10k expire 1m store conn_cur\n"


def installed(name: str, need: str) -> str:
    if found := shutil.which(name, path=f"{os.environ['PATH']}:/usr/sbin"):
        return found
    raise NotHere(f"{name} is missing: scripts/setup {need}")


def recipe(name: str, port: int, servers: Sequence[int]) -> str:
    (file,) = (ROOT / "deploy/proxies" / name).glob("balancer.*")
    text: str = re.sub(r"(?m)^#.*\n", "", file.read_text())
    text, fronts = re.subn(r"(listen|bind) :?80\b", rf"\1 {HOST}:{port}", text)
    backs = len(set(re.findall(r"10\.0\.0\.\d:8080", text)))
    text = re.sub(r"10\.0\.0\.(\d):8080", lambda found: f"{HOST}:{servers[int(found[1]) - 1]}", text)
    if (fronts, backs) != (1, len(servers)) or not re.search("least_?conn", text):
        raise CannotRun(f"the recipe for {name} must balance port 80 among {len(servers)} servers, by least connections")
    return text


def nginx(folder: pathlib.Path, port: int, servers: Sequence[int]) -> list[str]:
    temporary = "".join(f"{kind}_temp_path {folder}/{kind};\n" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    (folder / "nginx.conf").write_text(
        f"daemon off; master_process off; pid {folder}/nginx.pid; error_log stderr crit;\nevents {{ worker_connections 2000; }}\n"
        f"http {{\naccess_log off;\n{temporary}{recipe('nginx', port, servers)}}}\n")
    return [installed("nginx", "proxies"), "-e", "stderr", "-p", str(folder), "-c", "nginx.conf"]


def haproxy(folder: pathlib.Path, port: int, servers: Sequence[int], maxconn: int) -> list[str]:
    text = recipe("haproxy", port, servers).replace("\n  server ", f"\n{CAPPED.format(maxconn)}  server ", 1)
    (folder / "haproxy.cfg").write_text(f"global\n  nbthread 1\n  maxconn 1000\n{text}{CUSTOMERS}")
    return [installed("haproxy", "proxies"), "-db", "-f", str(folder / "haproxy.cfg")]


def start_balancer(bench: Bench, servers: Sequence[int], maxconn: int) -> int:
    """HAProxy, or nginx if `maxconn` is 0. Returns its port."""
    folder = pathlib.Path(tempfile.mkdtemp(dir=bench.folder))
    port: int = free_ports(1)[0]
    balancer = bench.start(Server(folder, "balancer", haproxy(folder, port, servers, maxconn) if maxconn else nginx(folder, port, servers)))
    await_true(lambda: balancer.alive() and answers(port), "the balancer did not listen")
    return port
