"""Runs a real Envoy with the files of deploy/envoy. It is the program that BRIGADE_ENVOY or the path names, or that of
`scripts/setup envoy`."""

import contextlib
import http.server
import os
import pathlib
import shutil
import subprocess
import threading

from lib.decisions import envoy_address
from lib.nodes import HOST, PATIENCE, free_ports

DEPLOY = pathlib.Path(__file__).resolve().parents[3] / "deploy/envoy"
ENVOY = os.environ.get("BRIGADE_ENVOY") or shutil.which("envoy")


class Upstream(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.send_header("content-length", "3")
        self.send_header("x-tokens", self.path.rpartition("=")[2])
        self.end_headers()
        self.wfile.write(b"ok\n")

    def log_message(self, *_):
        pass


@contextlib.contextmanager
def envoy(nodes, folder, routes="", change=lambda text: text, own_timeouts=False):
    """Its port. `nodes` may be the addresses of their Envoy ports. `routes` come before those of the file."""
    front, upstream = free_ports(2)
    text = (DEPLOY / "envoy.yaml").read_text().replace("port_value: 10000", f"port_value: {front}")
    text = text.replace("port_value: 9000", f"port_value: {upstream}")
    if not own_timeouts:
        # An error would pass as 200 otherwise.
        text = text.replace("failure_mode_deny: false", "failure_mode_deny: true").replace("timeout: 0.1s", "timeout: 30s")
        text = text.replace("timeout: 0.25s", "timeout: 30s").replace("timeout: 1s", "timeout: 30s")
    text = text.replace("                        - match: {prefix: /}\n", routes + "                        - match: {prefix: /}\n")
    for i, node in enumerate(nodes, 1):
        text = text.replace(f"address: 127.0.0.{i}, port_value: 7423", f"address: {HOST}, port_value: "
                            + (node if isinstance(node, str) else envoy_address(node)).rsplit(":", 1)[1])
    config = pathlib.Path(folder, "envoy.yaml")
    config.write_text(change(text))
    server = http.server.ThreadingHTTPServer((HOST, upstream), Upstream)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    process = subprocess.Popen([ENVOY, "-c", str(config), "--concurrency", "1", "--disable-hot-restart", "-l", "error"])
    try:
        yield front
    finally:
        process.terminate()
        process.wait(timeout=PATIENCE)
        server.shutdown()
