"""Three servers, each with its own node, of which the first is busy. The recipes of deploy/proxies and deploy/envoy, or the
Flask middleware, guard their application."""

import contextlib
import pathlib
import re
import sys
import threading
import time
from collections.abc import Iterator, Sequence
from typing import Any

import pytest

from lib import proxy_recipes
from lib.balanced_traffic import WORK
from lib.balancer_recipes import envoy_arguments, indented, proxy
from lib.decisions import envoy_address
from lib.envoy_recipe import DEPLOY
from lib.held_service import answers
from lib.nodes import HOST, PATIENCE, Node, free_ports, running, until
from lib.proxy_recipes import NGINX_CHECK, REFERENCE, ROOT, filled, recipe, steps

sys.path.insert(0, str(ROOT / "clients/python"))

import brigade
from brigade.flask import RateLimit

flask = pytest.importorskip("flask")
serving = pytest.importorskip("werkzeug.serving")

SKIPPED = re.findall(r'add_middleware\(RateLimit.*skip=\["(.*?)"\]', (ROOT / "docs/load-shedding.md").read_text())
# Only memory makes a server busy here, and not the speed of the machine.
ADAPT = "per: node, watch: app, min: 1/h, latency: 60s"
BLOCKED = "keys: {mallory: {rate: 0}}"
LIMITS = f"limits: [{{name: web, per: key, rate: 1000/s, burst: 1000, adapt: {{{ADAPT}}}, {BLOCKED}}}]"
CLIENT_RULE = f"- {{key: client, rate_limit: {{unit: second, requests_per_unit: 1000}}, metadata: {{brigade: {{{BLOCKED}}}}}}}\n"
ENVOY_LIMIT = "envoy/edge/service:orders"
CHECK = "/v1/check/web&by=X-Customer"
MEMORY = 1 << 30


class Server:
    """Its node watches a folder that has the files of a cgroup."""

    def __init__(self, folder: pathlib.Path, name: str, seeds: str, ports: Sequence[int]) -> None:
        self.cgroup = folder / f"{name}-cgroup"
        self.cgroup.mkdir()
        for file, text in {"cpu.stat": "usage_usec 0", "memory.max": str(MEMORY), "memory.current": "0"}.items():
            (self.cgroup / file).write_text(text)
        self.node = Node(folder, name, seeds, ports, "--watch", f"app={self.cgroup}", "--envoy", f"{HOST}:0",
                         "--envoy-config", folder / "rules", "--bms-term", "0s")
        self.served: list[bytes] = []  # the bodies of the requests that reached the application

    def ceiling(self, limit: str) -> dict[str, Any]:
        ceilings = self.node.get(f"/v1/buckets/{limit.replace('/', '%2F')}")["ceilings"]
        return next(one for one in ceilings if one["node"] == self.node.name)

    def refusals(self) -> int:
        """By its ceilings and its limits."""
        found = re.findall(r'^brigade_decisions_total.*result="(?:refused|never)".* (\S+)$', self.node.get("/metrics"), re.MULTILINE)
        return round(sum(map(float, found)))

    @contextlib.contextmanager
    def leaking(self) -> Iterator[None]:
        """A leak takes 6 % of the free memory each second, so the node refuses most requests. That lasts four minutes."""
        over = threading.Event()

        def leak() -> None:
            begun = time.monotonic()
            while not over.wait(0.1):
                free = 0.1 * MEMORY * 0.94 ** (time.monotonic() - begun)
                (self.cgroup / "next").write_text(str(MEMORY - int(free)))
                (self.cgroup / "next").replace(self.cgroup / "memory.current")

        threading.Thread(target=leak, daemon=True).start()
        try:
            yield
        finally:
            over.set()

    @contextlib.contextmanager
    def application(self, limited: bool) -> Iterator[int]:
        """Yields its port. It answers /N with the status N, and /pool_busy as after a gate's refusal."""
        app = flask.Flask(__name__)
        client = brigade.Client([f"{HOST}:{self.node.ports['redis']}"], timeout_ms=1000 * PATIENCE)
        if limited:
            RateLimit(app, client, "web", lambda request: request.headers.get("X-Customer"), skip=SKIPPED)
        app.add_url_rule("/health", "health", lambda: "served")

        @app.route("/<int:status>", methods=["GET", "POST", "PATCH", "PUT"])
        def serve(status: int) -> tuple[str, int]:
            self.served.append(flask.request.get_data())
            time.sleep(WORK)
            return "served", status

        @app.route("/pool_busy", methods=["POST", "PATCH"])
        def refuse() -> tuple[str, int, dict[str, str]]:
            self.served.append(flask.request.get_data())
            return "", 503, {"Brigade-Reason": "pool_busy", "Retry-After": "1"}

        server = serving.make_server(HOST, 0, app, threaded=True)
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        with contextlib.closing(client):
            yield server.server_port
            server.shutdown()


@contextlib.contextmanager
def three_servers(folder: pathlib.Path) -> Iterator[list[Server]]:
    rule = filled(steps("envoy/shedding.yaml")[0], {"per: node": ADAPT})
    (folder / "rules").mkdir()
    (folder / "rules/edge.yaml").write_text(f"domain: edge\ndescriptors:\n{rule}{CLIENT_RULE}")
    ports = free_ports(9)
    seeds = ",".join(f"{HOST}:{port}" for port in ports[:3])
    servers = [Server(folder, f"n{i + 1}", seeds, ports[i::3]) for i in range(3)]
    with running([server.node for server in servers]) as nodes, servers[0].leaking():
        nodes[0].cli("limit", "apply", "-", stdin=LIMITS)
        for node in nodes:
            envoy_address(node)  # waits for the rules
        yield servers


def quoted(page: str, before: str) -> str:
    """The code that follows these words."""
    (code,) = re.findall(re.escape(before) + " `(.*?)`", page)
    return code


def own_envoy(folder: pathlib.Path, port: int, node: Node, application: int) -> list[Any]:
    _, health, replies, no_header = steps("envoy/shedding.yaml")
    by_key = "      - actions: [{request_headers: {header_name: x-customer, descriptor_key: client}}]\n"
    route = f"{health}- match: {{prefix: /}}\n  route: {{cluster: upstream}}\n"
    route += indented(steps("envoy/in-flight.yaml")[1] + by_key, 2)
    text = re.sub(r" +- match: .*?(?= +http_filters:)", lambda _: indented(route, 24) + indented(replies, 16),
                  (DEPLOY / "envoy.yaml").read_text(), flags=re.DOTALL)
    text = re.sub(r".*127\.0\.0\.[23].*\n", "", text)
    return envoy_arguments(folder, filled(text, {
        "port_value: 10000": f"port_value: {port}", "port_value: 9000": f"port_value: {application}",
        "port_value: 7423": f"port_value: {envoy_address(node).rpartition(':')[2]}",
        "domain: edge\n": "domain: edge\n" + indented(no_header, 22),
        "timeout: 0.1s": "timeout: 30s", "timeout: 0.25s": "timeout: 30s", "timeout: 1s": "timeout: 30s"}))


def own_proxy(name: str, folder: pathlib.Path, port: int, nodes: Sequence[str], application: int) -> Sequence[Any]:
    """`nodes` has HTTP addresses, and first that of the server's own node."""
    for_nginx, maps = steps("proxies/nginx/shedding.conf")
    for_haproxy = recipe("proxies/haproxy/shedding.cfg")
    if name == "nginx":
        check, action, done = steps("proxies/nginx/in-flight.conf")
        changes = {recipe("proxies/nginx/limit.conf").partition("server {")[0]: maps + for_nginx.replace("7429", str(free_ports(1)[0])),
                   NGINX_CHECK: check, "  location @limited {": f"{quoted(REFERENCE, 'nginx | Add')}\n{done}  location @limited {{\n{action}",
                   "auth_request /_brigade;": f"auth_request /_brigade;\n{action}",
                   "/orders&": "/web&by=X-Customer&priority=$brigade_class&route=$brigade_route&",
                   "proxy_pass_request_headers off;": "proxy_pass_request_headers off; proxy_set_header X-Customer $http_x_customer;"}
    elif name == "haproxy":
        changes = {"".join(re.findall(r"  server n\d.*\n", recipe("proxies/haproxy/haproxy.cfg"))): for_haproxy, "connect 100ms": "connect 30s",
                   "inter 1s": "inter 30s", "http-request lua.brigade web":
                   f"http-request set-var(txn.customer) hdr(x-customer)\n  http-request lua.brigade web&by=X-Customer {quoted(REFERENCE, 'HAProxy | Append')}"}
    elif name == "caddy":
        changes = {" 10.0.0.2:7422 10.0.0.3:7422": "", "/v1/check/web": CHECK,
                   "forward_auth": f"{quoted(REFERENCE, 'Caddy | Add')}\n{quoted(REFERENCE, 'to the site, and write')}"}
    else:
        changes = {"/v1/check/web": CHECK, "http:\n": "http:\n  routers: {health: {entryPoints: [web], rule: Path(`/health`), service: site, priority: 100}}\n"}
    changes |= {f"10.0.0.{i}:7422": node for i, node in enumerate(nodes[:1] if name == "caddy" else nodes, 1)}
    return getattr(proxy_recipes, name)(folder, changes | {"127.0.0.1:8000": f"{HOST}:{application}"}, port)


@contextlib.contextmanager
def guarded(server: Server, guard: str, folder: pathlib.Path, nodes: Sequence[str]) -> Iterator[int]:
    """Yields the port for the balancer. `guard` is "middleware" or the name of a proxy, which asks `nodes`."""
    with server.application(limited=guard == "middleware") as application:
        if guard == "middleware":
            yield application
            return
        with proxy(guard, folder, lambda own, port: own_envoy(own, port, server.node, application) if guard == "envoy"
                   else own_proxy(guard, own, port, nodes, application)) as port:
            until(lambda: guard != "traefik" or answers(port, "/200") not in (None, 404), "traefik has read its routes")
            yield port
