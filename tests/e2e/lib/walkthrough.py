"""Types the commands of a page into a shell, as its reader would, but in a scratch folder and on free ports."""

import contextlib
import os
import pathlib
import re
import signal
import socket
import subprocess
import tempfile
import time

from lib.nodes import BRIGADE, PATIENCE, free_port_row, until
from lib.shown_commands import missing_line, parts, shown_file

ROOT = pathlib.Path(__file__).resolve().parents[3]
BUILDS = ("scripts/setup", "cmake ")
# These change nothing, so they are repeated until the cluster has become what the page shows.
LOOKS = re.compile(r"brigade (status|health|members|shards|limits|buckets|explain|usage)\b")


def sections(page):
    """The text below each heading of the second level, by its title."""
    return dict(part.split("\n", 1) for part in (ROOT / page).read_text().split("\n## ")[1:])


def pattern(line):
    """The line with any numbers, units and folders in place of its own; what follows # is for the reader."""
    words = re.split(r"[0-9a-f]{16,}|-?\d+(?:\.\d+)?", re.sub(r"\s+# .*", "", line).strip().removesuffix(" ..."))
    text = r"-?[0-9a-f.]+".join(re.escape(word) for word in words)
    for shown, any_like_it in ((r"(?:\\ )+", r"\\s+"), (r"\b[um]s\b", "[um]?s"), (r"build/\S+?/", r"\\S+/"),
                               (r"(?:\\\.){3}", ".*")):
        text = re.sub(shown, any_like_it, text)
    return re.compile(text)


def column(text, first_title, title):
    """Of the table whose header has these titles: the number in each row, by the row's first cell."""
    lines = text.splitlines()
    start = next(i for i, line in enumerate(lines) if line.startswith(f"{first_title}  ") and f"  {title}" in line)
    index = re.split(r"  +", lines[start]).index(title)
    found = {}
    for line in lines[start + 1:]:
        cells = re.split(r"  +", line.strip())
        if len(cells) <= index:
            break
        found[cells[0]] = float(re.match(r"[\d.]*", cells[index])[0] or 0)
    return found


class Terminal:
    def __init__(self, folder, exact):
        self.folder, self.exact = folder, exact
        self.port, self.application_port = free_port_row(3), free_port_row(1)
        self.application = None
        self.exports = []
        # The reader's own clusters: the page means none of them.
        self.environment = {name: value for name, value in os.environ.items() if not name.startswith("BRIGADE_")}
        self.environment |= {"BRIGADE_BIN": BRIGADE, "BRIGADE_NODE": f"127.0.0.1:{self.port + 2}",
                             "BRIGADE_CLUSTER_DIR": str(folder / "cluster")}

    def here(self, text):
        """With this terminal's ports, and with a client timeout that a busy machine does not miss."""
        text = re.sub(r"\b742([012])\b", lambda found: str(self.port + int(found[1])), text)
        text = re.sub(r"(?<=:|=)8000\b", str(self.application_port), text)
        return re.sub(r"timeout_ms=\d+", f"timeout_ms={PATIENCE * 1000:.0f}", text)

    def script(self, command):
        return ["bash", "-eo", "pipefail", "-c", self.here("\n".join([*self.exports, command]))]

    def serve(self, command):
        """Starts the shell's job %1, and waits until it listens."""
        assert not self.application, "the page has not stopped its last application"
        self.application = subprocess.Popen(self.script(f"exec {command}"), cwd=self.folder, env=self.environment)

        def listens():
            assert self.application.poll() is None, f"{command}: ended"
            with socket.socket() as probe:
                return probe.connect_ex(("127.0.0.1", self.application_port)) == 0

        until(listens, command)

    def stop_application(self):
        if self.application:
            self.application.send_signal(signal.SIGTERM)
            self.application.wait(PATIENCE)
            self.application = None

    def run(self, command):
        """Its exit code, and all that it printed."""
        command = re.sub(r"^scripts/cluster up \d+", rf"\g<0> --port {self.port}", command)
        command = re.sub(r"^redis-cli", "redis-cli --no-raw", command)  # as on a terminal
        done = subprocess.run(self.script(command), cwd=self.folder,
                              env=self.environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              timeout=2 * PATIENCE, check=False)
        return done.returncode, done.stdout

    def expect(self, command, code, lines, claim):
        deadline = time.monotonic() + PATIENCE
        while True:
            ended, said = self.run(command)
            missing = [line for line in lines if not pattern(line).search(said)]
            if self.exact and self.exact.match(command):
                missing = missing_line(lines, said)
            if ended == code and not missing and claim(said):
                print(f"$ {command}\n{said}", end="", flush=True)
                return
            assert LOOKS.match(command) and time.monotonic() < deadline, (
                f"{command}: exit code {ended}, {f'lacks {missing}' if missing else 'not as claimed'}:\n{said}")
            time.sleep(0.2)

    def follow(self, text, claims=()):
        """Saves the text's files, runs its commands, checks the lines below each, and returns how many it ran. `claims` are
        pairs, in the order of the page: how a command begins, and what must be true of the numbers that it prints."""
        claims, done = list(claims), 0
        for kind, shown, *lines in parts(text):
            command, _, comment = (one.strip() for one in shown.partition("  #"))
            if kind != "$":
                if name := shown_file(shown):
                    (self.folder / name).write_text(self.here(shown))
            elif command.startswith(("export ", "unset ")):
                self.exports.append(command)
            elif command.endswith(" &"):
                self.serve(command.removesuffix(" &"))
            elif command == "kill %1":
                assert self.application, "the page has started no application"
                self.stop_application()
            elif not command.startswith(BUILDS):
                code = re.search(r"exit code (\d+)", comment)
                claim = claims.pop(0)[1] if claims and command.startswith(claims[0][0]) else lambda _: True
                self.expect(command, int(code[1]) if code else 0, lines[0], claim)
                done += 1
        assert not claims, f"the page has no command {claims[0][0]}"
        return done


def by_node(text, title):
    return column(text, "NODE", title)


def shares_are_equal_and_full(text):
    return by_node(text, "SIZE") == by_node(text, "LEVEL") == {"n1": 100, "n2": 100, "n3": 100}


def n1_has_borrowed_from_both(text):
    lent = by_node(text, "LENT")
    return by_node(text, "BORROWED")["n1"] >= 150 and min(lent["n2"], lent["n3"]) >= 50


def keeps_important_requests(text):
    """Beside batch work, more of them are answered than behind least_conn alone."""
    ours, least_conn = re.search(r"brings batch work +\d+ / (\d+) +\d+ / (\d+)", text).groups()
    return int(ours) > int(least_conn)


@contextlib.contextmanager
def terminal(exact=None):
    """In a folder that looks like the root of the repository after a build. No process outlives it. Commands that match
    `exact` must print their lines in order and with their numbers; for the others, any numbers will do."""
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        (folder / "scripts").symlink_to(ROOT / "scripts")
        (folder / "clients").symlink_to(ROOT / "clients")
        (folder / "build").mkdir()
        (folder / "build/release").symlink_to(pathlib.Path(BRIGADE).parent)
        shell = Terminal(folder, exact)
        try:
            yield shell
        finally:
            shell.stop_application()
            shell.run("scripts/cluster down")
