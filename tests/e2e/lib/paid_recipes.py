"""Runs a real proxy with its recipe for a paid API, before a service that keeps a ledger."""

import collections
import contextlib
import dataclasses
import http.server
import pathlib
import re
import shutil
import textwrap
import threading
from collections.abc import Iterator, Sequence

from lib import proxy_recipes
from lib.envoy_recipe import ENVOY, envoy
from lib.nodes import HOST, until
from lib.proxy_recipes import NGINX_CHECK, filled, listens, proxies, recipe, steps

PROXIES = ("nginx", "haproxy", "caddy", "traefik", "envoy")
ENVOY_QUOTA = "envoy/edge/client"


def is_installed(proxy: str) -> bool:
    return bool(ENVOY if proxy == "envoy" else shutil.which(proxy) or shutil.which(proxy, path="/usr/sbin"))


def envoy_flags(folder: pathlib.Path, quota: int, port: int = 0, more: str = "") -> tuple[str, ...]:
    """They give a node the rule ENVOY_QUOTA, with `more` fields."""
    rules = folder / "rules"
    rules.mkdir(exist_ok=True)
    (rules / "edge.yaml").write_text(f"domain: edge\ndescriptors: [{{key: client, rate_limit: {{unit: year, requests_per_unit: {quota}}}{more}}}]")
    return "--envoy", f"{HOST}:{port}", "--envoy-config", str(rules)


class PaidService(http.server.ThreadingHTTPServer):
    """The API key of the customer NAME is sk_NAME. /auth is Traefik's auth.internal."""

    request_queue_size = 256

    def __init__(self, customers: Sequence[str]) -> None:
        super().__init__((HOST, 0), Handler)
        self.address = f"{HOST}:{self.server_port}"
        self.customers = {f"sk_{name}": name for name in customers}
        self.served: list[str] = []
        self.told: set[str | None] = set()  # in X-Customer
        self.more_headers: dict[str, str] = {}
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def ledger(self) -> collections.Counter[str]:
        return collections.Counter(self.served)

    def handle_error(self, *_: object) -> None:
        """Proxies drop connections when they end."""


class Handler(http.server.BaseHTTPRequestHandler):
    server: PaidService

    def do_GET(self) -> None:
        customer = self.server.customers.get(self.headers["X-Api-Key"], "")
        if self.path != "/auth":
            self.server.served.append(customer)
            self.server.told.update(self.headers.get_all("X-Customer", [None]))
        self.send_response(200 if customer else 401)
        self.send_header("X-Customer", customer)
        self.send_header("X-Tokens", "1")
        for name, value in self.server.more_headers.items():
            self.send_header(name, value)
        self.send_header("Content-Length", "4")
        self.end_headers()
        self.wfile.write(b"paid")

    do_OPTIONS = do_PUT = do_PATCH = do_DELETE = do_GET

    def log_message(self, *_: object) -> None:
        pass


@dataclasses.dataclass
class Site:
    folder: pathlib.Path
    service: PaidService
    nodes: Sequence[str]  # three addresses, of Envoy ports for Envoy
    limits: str = "calls"
    origin: str = "https://app.example"
    own_timeouts: bool = True


def changes_for(proxy: str, site: Site) -> dict[str, str]:
    pairs = [f"{key} {name}" for key, name in site.service.customers.items()]
    (site.folder / "customers.map").write_text("\n".join(pairs) + "\n")
    keys, server, check, haproxy, top, uri, traefik = (
        block.replace("https://app.example", site.origin).replace("/etc/haproxy", str(site.folder))
        .replace("sk_demo acme;", ";".join(pairs) + ";").replace("sk_demo acme", "\n".join(pairs))
        .replace("calls&", f"{site.limits}&").replace("auth.internal/", f"{site.service.address}/auth")
        for file in ("nginx/paid-api.conf", "haproxy/paid-api.cfg", "caddy/paid-api.caddy", "traefik/paid-api.yaml") for block in steps(f"proxies/{file}"))
    return {
        "nginx": {"upstream brigade": f"{keys}upstream brigade", "  location = /_brigade": f"{server}  location = /_brigade", NGINX_CHECK: check},
        "haproxy": {"http-request lua.brigade web": haproxy},
        "caddy": {"\tforward_auth": f"{top}\tforward_auth @customer", "uri /v1/check/web&id={http.request.uuid}/": uri,
                  "reverse_proxy 127.0.0.1:8000": "handle /* {\n\t\treverse_proxy 127.0.0.1:8000\n\t}"},  # it comes before `respond`
        "traefik": {recipe("proxies/traefik/limit.yaml"): traefik},
    }[proxy] | {f"10.0.0.{i}:7422": node for i, node in enumerate(site.nodes, 1)} | {"127.0.0.1:8000": site.service.address}


def envoy_blocks() -> list[str]:
    return steps("envoy/paid-api.yaml")


def for_envoy(text: str, site: Site) -> str:
    filters, policy = envoy_blocks()[:2]
    credentials = ", ".join(f"{{key: {key}, client: {name}}}" for key, name in site.service.customers.items())
    text = re.sub(r"(cluster_name: upstream\n.*port_value: )\d+", rf"\g<1>{site.service.server_port}", text)
    return filled(text, {"http_filters:\n": "http_filters:\n" + textwrap.indent(filters, " " * 18),
                         'domains: ["*"]\n': 'domains: ["*"]\n' + textwrap.indent(policy, " " * 22),
                         "https://app.example": site.origin,
                         "{key: sk_demo, client: acme}": credentials})


@contextlib.contextmanager
def paid_proxy(proxy: str, site: Site, envoy_changes: dict[str, str] | None = None) -> Iterator[int]:
    """Its port."""
    if proxy == "envoy":
        with envoy(site.nodes, site.folder, own_timeouts=site.own_timeouts,
                   change=lambda text: filled(for_envoy(text, site), envoy_changes or {})) as port:
            until(lambda: listens(port), "Envoy listens")
            yield port
    else:
        with proxies(str(site.folder), changes_for(proxy, site), (getattr(proxy_recipes, proxy),), site.own_timeouts) as ports:
            yield ports[proxy]
