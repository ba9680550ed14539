"""Runs real proxies with the files of deploy/proxies."""

import contextlib
import os
import pathlib
import re
import shutil
import socket
import subprocess
import sys

from lib.held_service import answers
from lib.nodes import HOST, free_ports, until
from lib.skips import skip_part

ROOT = pathlib.Path(__file__).resolve().parents[3]
REFERENCE = (ROOT / "docs/reference/proxies.md").read_text()
NGINX_CHECK = "proxy_pass http://brigade/v1/check/web&refuse=403&undecided=503&id=$request_id;"  # the line that additions replace


def blocks(title, page):
    section = page.split(f"\n## {title}\n", 1)[1].split("\n## ", 1)[0]
    return re.findall(r"^```\w+\n(.*?)^```$", section, re.MULTILINE | re.DOTALL)


def steps(name: str) -> list[str]:
    """The parts of a file in deploy/, without the comments between them that say where each goes."""
    return [part for part in re.split(r"(?m)(?:^(?:#.*|---|)\n)+", (ROOT / "deploy" / name).read_text()) if part]


def recipe(name: str) -> str:
    """A file in deploy/ that has one part."""
    (text,) = steps(name)
    return text


def filled(text, changes):
    for old, new in changes.items():
        assert old in text, (old, text)
        text = text.replace(old, new)
    return text


def timed(text: str, own_timeouts: bool) -> str:
    """A test that counts refusals raises the timeouts, since a busy machine's slow answer would let a request pass."""
    return text if own_timeouts else re.sub(r"(timeout |Timeout: )(100ms|300ms|1s)", r"\g<1>30s", text).replace("= 300}", "= 30000}")


def nginx(folder, changes, port, own_timeouts=False):
    text = filled(recipe("proxies/nginx/limit.conf"), {**changes, "listen 80;": f"listen {HOST}:{port};",
                                       "  location / {": "  location / {\nclient_max_body_size 10m;"})
    return nginx_arguments(folder, timed(text, own_timeouts))


def nginx_arguments(folder, text):
    """`text` goes into `http {}`."""
    temporary = "".join(f"{kind}_temp_path {folder}/{kind};\n"
                        for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    file = pathlib.Path(folder, "nginx.conf")
    file.write_text(f"daemon off; master_process off; pid {folder}/nginx.pid; error_log stderr crit;\n"
                    f"events {{}}\nhttp {{\naccess_log off; large_client_header_buffers 4 64k;\n{temporary}{text}}}\n")
    return "-e", "stderr", "-p", folder, "-c", str(file)


def haproxy(folder, changes, port, own_timeouts=False):
    script, text = recipe("proxies/haproxy/brigade.lua"), recipe("proxies/haproxy/haproxy.cfg")
    (inner,) = free_ports(1)
    listener = {"127.0.0.1:7429": f"{HOST}:{inner}"}
    of_script = {old: new for old, new in changes.items() if old in script and old not in text}
    changes = {old: new for old, new in changes.items() if old not in of_script}
    pathlib.Path(folder, "brigade.lua").write_text(timed(filled(script, listener | of_script), own_timeouts))
    file = pathlib.Path(folder, "haproxy.cfg")
    file.write_text(filled(text, {**changes, **listener, "/etc/haproxy/": f"{folder}/", "bind :80": f"bind {HOST}:{port}",
                                  "global\n": "global\n  tune.bufsize 65536\n"}))
    return "-db", "-f", str(file)


def caddy(folder, changes, port, own_timeouts=False):
    (inner,) = free_ports(1)
    text = filled(recipe("proxies/caddy/Caddyfile"), {**changes, "7999": str(inner), ":80 {": f"http://:{port} {{"})
    file = pathlib.Path(folder, "Caddyfile")
    file.write_text(f"{{\n\tadmin off\n\tdefault_bind {HOST}\n}}\n{timed(text, own_timeouts)}")
    return "run", "--config", str(file), "--adapter", "caddyfile"


def traefik(folder, changes, port, own_timeouts=False):
    """The recipes leave out the site's router. limit.yaml has one name for all nodes."""
    (inner,) = free_ports(1)
    text = filled(recipe("proxies/traefik/limit.yaml"), {old: new for old, new in changes.items() if old.startswith(("/", "http:"))})
    text = text.replace("brigade.internal", "10.0.0.1").replace("127.0.0.1:7429", f"{HOST}:{inner}")
    routes = pathlib.Path(folder, "traefik-routes")
    routes.mkdir(exist_ok=True)
    (routes / "recipe.yaml").write_text(timed(re.sub(r"10\.0\.0\.\d:7422", lambda node: changes[node[0]], text), own_timeouts))
    (routes / "site.yaml").write_text(f"""http:
  routers: {{site: {{entryPoints: [web], rule: PathPrefix(`/`), middlewares: [limit], service: site}}}}
  services: {{site: {{loadBalancer: {{servers: [{{url: "http://{changes["127.0.0.1:8000"]}"}}]}}}}}}
""")
    return (f"--entrypoints.web.address={HOST}:{port}", f"--entrypoints.brigade.address={HOST}:{inner}", f"--providers.file.directory={routes}",
            "--global.checknewversion=false", "--global.sendanonymoususage=false")


def listens(port):
    with contextlib.suppress(OSError), socket.create_connection((HOST, port), timeout=1):
        return True
    return False


@contextlib.contextmanager
def proxies(folder, changes, wanted=(nginx, haproxy, caddy, traefik), own_timeouts=False):
    """Those that are installed, by name: their ports."""
    paths = os.environ["PATH"] + ":/usr/sbin"
    ports, processes = {}, []
    try:
        for configure in wanted:
            name = configure.__name__
            program = shutil.which(name, path=paths)
            if program is None:
                skip_part(name, "it is not installed")
                continue
            (ports[name],) = free_ports(1)
            with open(os.path.join(folder, f"{name}.log"), "w") as log:
                processes.append(subprocess.Popen(
                    [program, *configure(folder, changes, ports[name], own_timeouts)], stdout=log, stderr=log, cwd=folder,
                    env={**os.environ, "HOME": folder, "XDG_DATA_HOME": folder, "XDG_CONFIG_HOME": folder}))
        for name, port in ports.items():
            until(lambda port=port: listens(port), f"{name} listens")
        if "traefik" in ports:
            until(lambda: answers(ports["traefik"]) not in (None, 404), "traefik has read its routes")
        yield ports
    except BaseException:
        for name in ports:
            sys.stderr.write(f"--- {name}\n{pathlib.Path(folder, f'{name}.log').read_text()[-2000:]}\n")
        raise
    finally:
        for process in processes:
            process.kill()
            process.wait()
