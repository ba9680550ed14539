"""Runs real balancers with their recipes in deploy/, before any number of servers."""

import contextlib
import os
import pathlib
import re
import shutil
import subprocess
import sys
import textwrap
from collections.abc import Callable, Iterator, Sequence
from typing import Any

import pytest

from lib.envoy_recipe import DEPLOY, ENVOY
from lib.nodes import HOST, PATIENCE, free_ports, until
from lib.proxy_recipes import ROOT, blocks, filled, listens, nginx_arguments, recipe, steps

PAGE = (ROOT / "docs/reference/balancers.md").read_text()
BALANCERS = ("nginx", "haproxy", "envoy")
RECIPES = (*BALANCERS, "nginx+post", "haproxy+post", "haproxy+maxconn")


def indented(text: str, columns: int) -> str:
    return textwrap.indent(text, " " * columns)


@contextlib.contextmanager
def proxy(name: str, folder: pathlib.Path, arguments: Callable[[pathlib.Path, int], Sequence[Any]]) -> Iterator[int]:
    """Yields its port. `arguments` is given a new folder and that port."""
    program = ENVOY if name == "envoy" else shutil.which(name, path=f"{os.environ['PATH']}:/usr/sbin")
    if not program:
        pytest.skip(f"{name} is not installed")
    (port,) = free_ports(1)
    own = folder / f"{name}-{port}"
    own.mkdir()
    homes = dict.fromkeys(("HOME", "XDG_DATA_HOME", "XDG_CONFIG_HOME"), str(own))
    process = subprocess.Popen([program, *arguments(own, port)], stdout=sys.stderr, env=os.environ | homes)
    try:
        until(lambda: process.poll() is not None or listens(port), f"{name} listens")
        assert process.poll() is None, f"{name} ended"
        yield port
    finally:
        process.kill()
        process.wait()


def envoy_arguments(folder: pathlib.Path, text: str) -> list[Any]:
    (folder / "envoy.yaml").write_text(text)
    return ["-c", folder / "envoy.yaml", "--concurrency", "1", "--disable-hot-restart", "-l", "error"]


def with_servers(text: str, servers: Sequence[int]) -> str:
    """Each line of the first server becomes one for each port."""
    def lines(first: re.Match[str]) -> str:
        return "".join(first[0].replace("10.0.0.1:8080", f"{HOST}:{port}").replace(" s1 ", f" s{i} ") for i, port in enumerate(servers))

    text = re.sub(r".*10\.0\.0\.1:8080.*\n", lines, re.sub(r".*10\.0\.0\.[23]:8080.*\n", "", text))
    assert "10.0.0." not in text
    return text


def nginx(folder: pathlib.Path, port: int, servers: Sequence[int], variant: str, timeout: int) -> Sequence[Any]:
    changes = {"listen 80;": f"listen {HOST}:{port}; proxy_read_timeout {timeout}s;", "upstream_timeout 2s": "upstream_timeout 60s"}
    if variant != "timed":
        changes["upstream_timeout 1s"] = "upstream_timeout 60s"
    if variant == "post":
        changes["proxy_next_upstream error timeout http_503;"] = blocks("Retrying a POST", PAGE)[0]
    return nginx_arguments(folder, filled(with_servers(recipe("proxies/nginx/balancer.conf"), servers), changes))


def haproxy(folder: pathlib.Path, port: int, servers: Sequence[int], variant: str, timeout: int) -> Sequence[Any]:
    changes = {"bind :80": f"bind {HOST}:{port}", "timeout server 30s": f"timeout server {timeout}s"}
    if variant == "post":
        changes["{ method "] = "{ method " + re.findall(r"In HAProxy, add `(.*?)`", PAGE)[0] + " "
    if variant == "maxconn":
        lines = indented(recipe("proxies/haproxy/maxconn.cfg"), 4)
        changes["  server s0 "] = filled(lines, {"queue 300ms": "queue 60s"}) + "  server s0 "
    (folder / "haproxy.cfg").write_text(filled(with_servers(recipe("proxies/haproxy/balancer.cfg"), servers), changes))
    return ["-db", "-f", folder / "haproxy.cfg"]


def envoy(folder: pathlib.Path, port: int, servers: Sequence[int], _variant: str, timeout: int) -> Sequence[Any]:
    """deploy/envoy/envoy.yaml, without what asks Brigade."""
    route, cluster, stamp = steps("envoy/balancer.yaml")
    text = (DEPLOY / "envoy.yaml").read_text().partition("    # All nodes")[0]
    text = re.sub(r" +rate_limits:.*?(?= +- name: envoy.filters.http.router)", f"{indented(route, 28)}{indented(stamp, 26)}{' ' * 16}http_filters:\n",
                  text, flags=re.DOTALL)
    endpoint = "{endpoint: {address: {socket_address: {address: 127.0.0.1, port_value: 9000}}}}"
    return envoy_arguments(folder, filled(text + indented(cluster, 6), {
        "port_value: 10000": f"port_value: {port}", endpoint: ", ".join(endpoint.replace("9000", str(one)) for one in servers),
        "cluster: upstream\n": f"cluster: upstream\n{' ' * 28}timeout: {timeout}s\n"}))


def balancer(kind: str, folder: pathlib.Path, servers: Sequence[int], timeout: int = int(PATIENCE)) -> contextlib.AbstractContextManager[int]:
    """Yields its port. It waits `timeout` seconds for a server's answer."""
    name, _, variant = kind.partition("+")
    configure = {"nginx": nginx, "haproxy": haproxy, "envoy": envoy}[name]
    return proxy(name, folder, lambda own, port: configure(own, port, servers, variant, timeout))
