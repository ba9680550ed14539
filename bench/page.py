"""Writes the marked blocks of docs/reference/benchmarks.md and the README, and the charts."""
import contextlib
import pathlib
import re

import headline
from figures import Figures, NotMeasured
from measure import CannotRun
from results import Results, Setting
from servers import ROOT
from tables import CHARTS, TABLES

# The rows of the page with their flags, which must let all of them finish in 40 minutes on two cores.
FLAGS = {
    "many-keys": "--runs 3 --seconds 2 --spreads uniform --limits second minute quota day strict three",
    "paid": "--runs 3",
    "modest-rate": "--runs 3",
    "web": "",
    "hot-key": "",
    "in-process": "",
    "tls": "--runs 3",
    "overload": "--floods throttle paid slots",
    "regions": "",
    "clients": "--runs 3",
    "import": "--runs 1",
    "backup": "--runs 1",
    "idle": "--runs 1",
    "rate-memory": "--keys 5000000",
    "quota-memory": "--keys 500000 --runs 1",
    "utilisation": "",
    "servers": "",
    "adaptive": "--services overload slower",
    "random-services": "",
    "failover": "",
    "partner": "",
    "waiters": "--runs 3",
    "traffic": "",
    "guests": "",
}
PAGE, README = "docs/reference/benchmarks.md", "README.md"
MARKS = {PAGE: ["setting", *TABLES], README: list(headline.BLOCKS)}
WRITTEN = [*MARKS, *(f"docs/reference/{name}" for name in CHARTS)]
UNMEASURED = "This was not measured at that commit."
BLOCK = re.compile(r"^(<!-- bench: (\S+) -->\n).*?^(<!-- /bench -->)$", re.MULTILINE | re.DOTALL)


def check_marks() -> None:
    for path, wanted in MARKS.items():
        found = [name for _, name, _ in BLOCK.findall((ROOT / path).read_text())]
        if sorted(found) != sorted(wanted):
            raise CannotRun(f"{path} must have one block from `<!-- bench: NAME -->` to `<!-- /bench -->` for each of: {', '.join(wanted)}")


def commands(rows: list[str]) -> str:
    return "\n".join(f"    bench/run {row} {FLAGS[row]}".rstrip() for row in rows)


def measured_blocks(figures: Figures, note: str = "") -> dict[str, str]:
    """Those whose rows are all measured. `note` follows each table of the page."""
    texts = {}
    for name, (rows, text) in TABLES.items():
        with contextlib.suppress(NotMeasured):
            texts[name] = f"{commands(rows)}\n\n{text(figures)}{note}"
    for name, text in headline.BLOCKS.items():
        with contextlib.suppress(NotMeasured):
            texts[name] = text(figures)
    return texts


def blocks(figures: Figures, setting: Setting) -> dict[str, str]:
    """A table whose rows are not all measured is left out, so that no figure of another commit stays."""
    return {"setting": f"Unless a table says otherwise, figures are of commit {setting.commit} with the `{setting.build}` build, "
                       f"beside Redis {setting.redis}. The machine had {setting.machine}.",
            **dict.fromkeys(headline.BLOCKS, UNMEASURED),
            **{name: f"{commands(rows)}\n\n{UNMEASURED}" for name, (rows, _) in TABLES.items()}, **measured_blocks(figures)}


def write(results: Results, root: pathlib.Path, keeps_others: bool = False) -> None:
    """Reads the pages of this tree, and writes them below `root`. `keeps_others`: what has no results stays as it is."""
    figures, setting = Figures({name: results.load(name, flags) for name, flags in FLAGS.items()}), results.setting
    note = f"\n\nThis table is of commit {setting.commit} with the `{setting.build}` build. The machine had {setting.machine}, and Redis {setting.redis}."
    texts = measured_blocks(figures, note) if keeps_others else blocks(figures, setting)
    (root / "docs/reference").mkdir(parents=True, exist_ok=True)
    for name, chart in CHARTS.items():
        try:
            (root / "docs/reference" / name).write_text(chart(figures))
        except NotMeasured:
            if not keeps_others:
                (root / "docs/reference" / name).unlink(missing_ok=True)
    for path in MARKS:
        (root / path).write_text(BLOCK.sub(lambda block: f"{block[1]}\n{texts[block[2]]}\n\n{block[3]}" if block[2] in texts else block[0],
                                           (ROOT / path).read_text()))
