"""Real nginx and Envoy tell the end of requests, with the recipes of deploy/proxies and deploy/envoy. Each asks three
nodes in turn, so a request's end is told to another node than its start."""

import contextlib
import os
import pathlib
import re
import shutil
import socket
import subprocess
import sys
import textwrap
from collections.abc import Iterator
from typing import Any

import pytest
from lib.held_answers import HeldAnswers
from lib.held_service import HeldService, answers, begin_visit, end_visit, visit
from lib.nodes import HOST, PATIENCE, Node, cluster, free_ports, until
from lib.proxy_recipes import NGINX_CHECK, REFERENCE, ROOT, blocks, recipe, steps

SLOTS = 2
RULES = f"""domain: edge
descriptors:
  - {{key: service, value: orders, metadata: {{brigade: {{in_flight: {SLOTS}, hold: 10m}}}}}}
  - key: service
    value: partner
    rate_limit: {{unit: second, requests_per_unit: 1000}}
    metadata: {{brigade: {{adapt: {{min: 500/s}}}}}}
  - key: service
    value: closed
    rate_limit: {{unit: second, requests_per_unit: 1000}}
    metadata: {{brigade: {{adapt: {{min: 500/s}}}}}}
  - {{key: host, metadata: {{brigade: {{in_flight: 1, hold: 10m}}}}}}
  - {{key: tenant, rate_limit: {{unit: year, requests_per_unit: 1000}}, metadata: {{brigade: {{charge: after, window: none}}}}}}
"""
LIMITS = f"""limits:
  - {{name: orders, in_flight: {SLOTS}, hold: 10m}}
  - {{name: partner, rate: 1000/s, burst: 1000, adapt: {{min: 500/s}}}}
  - {{name: closed, rate: 1000/s, burst: 1000, adapt: {{min: 500/s}}}}
"""
# Every request for `closed` costs more than its burst.
SERVED = ("orders", "partner", "closed")
SAME_ID = {"X-Request-Id": "shared-by-a-trace"}
GRPC = {"Content-Type": "application/grpc"}
ORDERS = "generic_key: {descriptor_key: service, descriptor_value: orders}"
# How release 895030d had Envoy name a slot.
BY_NAME = {"generic_key: {descriptor_key: brigade.save, descriptor_value: slot}": "ID",
           "metadata: {descriptor_key: brigade.saved, metadata_key: {key: envoy.filters.http.ratelimit, path: [{key: slot}]}}":
           f"{ORDERS}\n          - ID",
           "- ID": "- request_headers: {header_name: x-request-id, descriptor_key: brigade.id}"}


def filled(text: str, changes: dict[str, str]) -> str:
    for old, new in changes.items():
        assert old in text, (old, text)
        text = text.replace(old, new)
    return text


def indented(text: str, columns: int) -> str:
    return textwrap.indent(text, " " * columns)


class Site:
    """A proxy before the service, with a port for each limit."""

    def __init__(self, name: str, nodes: list[Node], service: HeldService) -> None:
        self.name, self.nodes, self.service = name, nodes, service
        self.answers = HeldAnswers()
        self.ports = dict(zip(SERVED, free_ports(len(SERVED)), strict=True))
        self.port = self.ports["orders"]
        self.http2_port, = free_ports(1)

    def limit(self, name: str) -> str:
        return f"envoy/edge/service:{name}" if self.name == "envoy" else name

    def state(self, limit: str) -> dict[str, Any]:
        return self.nodes[0].get(f"/v1/buckets/{limit.replace('/', '%2F')}")

    def slots(self) -> dict[str, int]:
        return self.state(self.limit("orders"))["slots"]

    def await_slots(self, **wanted: int) -> None:
        until(lambda: wanted.items() <= self.slots().items(), f"{self.name}: {wanted}")

    @contextlib.contextmanager
    def settles(self, count: int = 1, overloaded: int = 0) -> Iterator[None]:
        before = self.slots()
        yield
        self.await_slots(in_use=0, settled_total=before["settled_total"] + count,
                         overloaded_total=before["overloaded_total"] + overloaded)

    def begin(self, case: object, headers: dict[str, str] | None = None) -> tuple[Any, str]:
        path = f"/hold/{self.name}/{case}"
        visitor = begin_visit(self.port, path, headers)
        self.service.await_request(path)
        return visitor, path


def nginx_arguments(site: Site, folder: pathlib.Path) -> list[Any]:
    """Paths under /brief/ time out. The site has a cache and an error page of its own."""
    upstream, _, server = recipe("proxies/nginx/limit.conf").partition("server {")
    upstream = filled(upstream, {f"10.0.0.{i}:7422": f"{HOST}:{site.answers.relay(node.ports['http'])}"
                                 for i, node in enumerate(site.nodes, 1)})
    check, action, done = steps("proxies/nginx/in-flight.conf")
    own = "proxy_cache pages; proxy_cache_key all; proxy_cache_valid 200 1h; error_page 502 /error-page;\n"
    server = filled("server {" + server, {NGINX_CHECK: check,
                                          "  location / {\n": f"{own}{done}  location / {{\n{action}proxy_cache off;\n",
                                          "location @limited {": f"location @limited {{\n{action}",
                                          "127.0.0.1:8000": site.service.address, "300ms": "30s", "100ms": "30s"})
    root = re.search(r"  location / \{\n(.*?\n)  \}\n", server, re.DOTALL)
    server = server.replace(root[0], f"{root[0]}  location /brief/ {{\n{root[1]}proxy_read_timeout 50ms;\n}}\n"
                                     "location /nginx { return 200; }\n")
    own_changes = {"orders": {"server {": f"server {{ listen {HOST}:{site.http2_port} http2;"}, "partner": {},
                   "closed": {"&refuse=403": "&refuse=403&cost=2000", "return 429": "return 503"}}
    servers = "".join(filled(server, {"listen 80;": f"listen {HOST}:{port};", "/orders&": f"/{limit}&", **own_changes[limit]})
                      for limit, port in site.ports.items())
    temporary = "".join(f"{kind}_temp_path {folder}/{kind};\n" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    file = folder / "nginx.conf"
    file.write_text(f"daemon off; master_process off; pid {folder}/nginx.pid; error_log stderr crit;\nevents {{}}\n"
                    f"http {{\naccess_log off; proxy_cache_path {folder}/cache keys_zone=pages:1m;\n"
                    f"{temporary}{upstream}{servers}}}\n")
    return ["-e", "stderr", "-p", folder, "-c", file]


def envoy_routes() -> str:
    _, slots, _, grpc_status = steps("envoy/in-flight.yaml")
    slots += indented(grpc_status, 10)
    _, costs = steps("envoy/charge-after.yaml")
    by_host = filled(slots, {ORDERS: 'request_headers: {header_name: ":authority", descriptor_key: host}'})
    return "".join(f"- match: {{prefix: {prefix}}}\n  route: {{cluster: upstream, {route}}}\n{indented(limits, 2)}"
                   for prefix, route, limits in (
                       ("/brief/", "timeout: 0.05s", slots),
                       ("/named/", "timeout: 600s", filled(slots, BY_NAME)),
                       ("/rewritten/", "host_rewrite_literal: inner", by_host),
                       ("/costly/", "timeout: 600s", f"request_headers_to_remove: [x-tenant]\n{costs}"),
                       ("/", "timeout: 600s", slots)))


def envoy_arguments(site: Site, folder: pathlib.Path) -> list[Any]:
    """deploy/envoy/envoy.yaml, which like a sidecar keeps the x-request-id that it gets."""
    text = (ROOT / "deploy/envoy/envoy.yaml").read_text()
    text = re.sub(r" +- match: .*?(?= +http_filters:)", lambda _: indented(envoy_routes(), 24), text, flags=re.DOTALL)
    grpc_filter = steps("envoy/in-flight.yaml")[2]
    text = filled(text, {"http_filters:\n": f"http_filters:\n{indented(grpc_filter, 18)}"})
    listener = re.search(r"    - name: front\n.*?(?=  clusters:)", text, re.DOTALL)[0]
    closed = {"domain: edge": f"domain: edge\n{' ' * 22}rate_limited_status: {{code: 503}}",
              f"\n{' ' * 32}- actions:": f"\n{' ' * 32}- hits_addend: {{number: 2000}}\n{' ' * 34}actions:"}
    listeners = "".join(filled(listener, {"10000": str(port), "name: front": f"name: {limit}", "value: orders": f"value: {limit}"})
                        for limit, port in site.ports.items() if limit != "closed")
    plain = re.sub(r" +- match: \{prefix: /costly/\}.*?(?= +- match:)", "", listener, flags=re.DOTALL)
    listeners += filled(plain, {"10000": str(site.ports["closed"]), "name: front": "name: closed",
                                "value: orders": "value: closed", **closed})
    site.http2_port = site.port
    doors = {f"127.0.0.{i}, port_value: 7423": f"{HOST}, port_value: {site.answers.relay(envoy_port(node))}"
             for i, node in enumerate(site.nodes, 1)}
    file = folder / "envoy.yaml"
    file.write_text(filled(text, {listener: listeners, "port_value: 9000": f"port_value: {site.service.server_port}", **doors,
                                  "failure_mode_deny: false": "failure_mode_deny: true", "timeout: 0.1s": "timeout: 30s",
                                  "connect_timeout: 0.25s": "connect_timeout: 30s", "timeout: 1s": "timeout: 30s"}))
    return ["-c", file, "--concurrency", "1", "--disable-hot-restart", "-l", "warning"]


def envoy_port(node: Node) -> int:
    return int(re.findall(r"^ready .* envoy=\S+:(\d+)", pathlib.Path(node.log).read_text(), re.MULTILINE)[-1])


@pytest.fixture(scope="module")
def nodes(tmp_path_factory: pytest.TempPathFactory) -> Iterator[list[Node]]:
    rules = tmp_path_factory.mktemp("rules")
    (rules / "edge.yaml").write_text(RULES)
    (rules / "page.yaml").write_text("domain: page\ndescriptors:\n" + steps("envoy/in-flight.yaml")[0] + steps("envoy/charge-after.yaml")[0])
    with cluster(3, "--envoy", f"{HOST}:0", "--envoy-config", rules, "--bms-term", "0s", limits=LIMITS) as started:
        started[0].cli("limit", "apply", "-", stdin=blocks("Requests in flight", REFERENCE)[0].replace("orders", "page"))
        for node in started:
            until(lambda node=node: answers(envoy_port(node), "/healthcheck") == 200, f"{node.name} has its rules")
        yield started


def running_site(name: str, nodes: list[Node], folder: pathlib.Path) -> Iterator[Site]:
    paths = f"{os.environ['PATH']}:/usr/sbin"
    program = (name == "envoy" and os.environ.get("BRIGADE_ENVOY")) or shutil.which(name, path=paths)
    if not program:
        pytest.skip(f"{name} is not installed")
    site = Site(name, nodes, HeldService())
    arguments = (envoy_arguments if name == "envoy" else nginx_arguments)(site, folder)
    process = subprocess.Popen([program, *arguments], stdout=sys.stderr)
    try:
        until(lambda: process.poll() is not None or answers(site.port) == 200 and site.slots()["taken_total"],
              f"{name} takes a slot")
        assert process.poll() is None, f"{name} ended"
        site.await_slots(in_use=0)
        yield site
    finally:
        process.kill()
        process.wait()


@pytest.fixture(scope="module")
def nginx(nodes: list[Node], tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    yield from running_site("nginx", nodes, tmp_path_factory.mktemp("nginx"))


@pytest.fixture(scope="module")
def envoy(nodes: list[Node], tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    yield from running_site("envoy", nodes, tmp_path_factory.mktemp("envoy"))


@pytest.fixture(params=["nginx", "envoy"])
def site(request: pytest.FixtureRequest) -> Site:
    return request.getfixturevalue(request.param)


def test_every_end_frees_the_slot(site: Site) -> None:
    for path, body, status, overloaded in (("/status/200", None, 200, 0), ("/status/200", b"x" * 3000, 200, 0),
                                           ("/status/503", None, 503, 1), ("/status/500", None, 500, 0),
                                           ("/status/503/reason/pool_busy", None, 503, 0),
                                           ("/brief/hold/for-good", None, 504, 1)):
        with site.settles(overloaded=overloaded):
            assert visit(site.port, path, body=body) == status, path
    with site.settles():
        visitor, _ = site.begin("leaves")
        visitor.close()


def test_refused_requests_free_nothing(site: Site) -> None:
    with site.settles(SLOTS):
        held = [site.begin(i, SAME_ID) for i in range(SLOTS)]
        assert [visit(site.port, "/status/200", SAME_ID) for _ in range(5)] == [429] * 5
        site.await_slots(in_use=SLOTS)
        for visitor, path in held:
            site.service.release(path)
            assert end_visit(visitor) == 200


def http2_request() -> bytes:
    """The preface, empty settings, and GET / on stream 1."""
    headers = b"\x82\x86\x84\x01\x01x"
    return (b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + b"\0\0\0\x04\0\0\0\0\0"
            + len(headers).to_bytes(3, "big") + b"\x01\x05\0\0\0\x01" + headers)


@pytest.mark.parametrize("http2", [False, True])
def test_visitor_who_leaves_during_the_check_frees_the_slot(site: Site, http2: bool) -> None:
    with site.settles(), site.answers.held():
        with socket.create_connection((HOST, site.http2_port if http2 else site.port), PATIENCE) as visitor:
            visitor.sendall(http2_request() if http2 else b"GET / HTTP/1.1\r\nHost: x\r\n\r\n")
            site.await_slots(in_use=1)
        if site.name == "envoy":
            site.await_slots(in_use=0)
        else:
            assert visit(site.port, "/nginx") == 200  # so nginx has seen the visitor leave


def test_rate_gets_the_outcomes_of_admitted_requests_only(site: Site) -> None:
    def has_latency() -> bool:
        for _ in range(10):
            visit(site.ports["partner"], "/status/200")
        return bool((site.state(site.limit("partner"))["adapt"]["now"] or {}).get("latency_ms"))

    assert [visit(site.ports["closed"], "/status/200") for _ in range(6)] == [503] * 6
    visit(site.ports["closed"], "/status/200", GRPC)
    until(has_latency, "latencies are reported")
    heard = [limit for limit in ("partner", "closed") for node in site.nodes
             if f'brigade_adapt_outcome_age_seconds{{limit="{site.limit(limit)}"}}' in node.get("/metrics")]
    assert set(heard) == {"partner"}


def test_nginx_sends_no_second_request_when_no_node_answers(nginx: Site) -> None:
    with nginx.settles():
        visitor, path = nginx.begin("unanswered")
        nginx.answers.cut = True
        try:
            nginx.service.release(path)
            visitor.getresponse().read()
            visitor.request("GET", "/nginx")  # nginx reads it only after @done
            assert end_visit(visitor) == 200
        finally:
            nginx.answers.cut = False
    assert "/error-page" not in nginx.service.arrived


def test_envoy_tells_the_outcomes_of_grpc(envoy: Site) -> None:
    for path, overloaded in (("/grpc/0", 0), ("/grpc/5", 0), ("/grpc/14", 1), ("/brief/hold/grpc", 1)):
        with envoy.settles(overloaded=overloaded):
            assert visit(envoy.port, path, GRPC, b"\0" * 5) == 200


def test_envoy_settles_a_slot_by_its_name(envoy: Site) -> None:
    with envoy.settles(overloaded=1):
        assert visit(envoy.port, "/named/status/503") == 503


def test_envoy_frees_the_slot_of_a_rewritten_key(envoy: Site) -> None:
    assert visit(envoy.port, "/rewritten/status/200") == 200
    until(lambda: envoy.state("envoy/edge/host")["slots"]["settled_total"] == 1, "the slot is settled")


def test_envoy_charges_a_key_whose_header_is_removed(envoy: Site) -> None:
    tenant = {"X-Tenant": "caf\xe9&co"}
    assert visit(envoy.port, "/costly/tokens/1500", tenant) == 200
    until(lambda: visit(envoy.port, "/costly/tokens/0", tenant) == 429, "the tenant is in debt")
    assert visit(envoy.port, "/costly/tokens/0", {"X-Tenant": "other"}) == 200
