"""Part of the rule `citations`: every link of a page leads to a file and a heading. So does every page that another file
names, such as a message of the program, an alert, the chart or a client."""

import functools
import pathlib
import re
import tempfile
from collections.abc import Iterator

from common import ROOT
from new_files import all_files

LINK = re.compile(r"\]\((?P<file>[^)#:]*)(?:#(?P<anchor>[^)]*))?\)")
# Not the end of a URL, or of a path that a program computes.
NAMED = re.compile(r"(?<![\w./}-])(?:\.\./|/usr/share/doc/brigade/)?(?P<file>(?:[a-z-]+/)*[a-z][a-z-]*\.md)\b(?:#(?P<anchor>[\w-]+))?")
NOT_READ = ("scripts/checks/links.py", "scripts/checks/old_files.txt", "scripts/checks/moved_files.txt")


def prose(text: str) -> str:
    """Without its blocks of code, but with the same line numbers."""
    return re.sub(r"^ *```.*?^ *```$", lambda block: "\n" * block[0].count("\n"), text, flags=re.MULTILINE | re.DOTALL)


@functools.cache
def anchors(page: pathlib.Path) -> set[str]:
    """The anchors that GitHub makes of the page's headings."""
    titles = re.findall(r"^#+ (.*)", prose(page.read_text()), re.MULTILINE)
    return {re.sub(r"[^\w -]", "", title.lower()).replace(" ", "-") for title in titles}


def dead_links(root: pathlib.Path, name: str) -> Iterator[str]:
    path = root / name
    is_page = path.suffix == ".md"
    text = path.read_text(errors="replace")
    text = prose(text) if is_page else text
    for link in (LINK if is_page else NAMED).finditer(text):
        file, anchor = link["file"], link["anchor"]
        target = (path.parent / file if file else path) if is_page else root / "docs" / file.removeprefix("docs/")
        if not target.exists() or (anchor and target.suffix == ".md" and anchor not in anchors(target)):
            line = text.count("\n", 0, link.start()) + 1
            yield f"{name}:{line}: {file}{'#' + anchor if anchor else ''} leads nowhere"


def self_test() -> None:
    with tempfile.TemporaryDirectory() as folder:
        root = pathlib.Path(folder)
        (root / "docs/sub").mkdir(parents=True)
        (root / "docs/sub/here.md").write_text("# A `title`, too\n```\n# code\n```\n")
        for name, text, dead in (
            ("docs/a.md", "# Own\n[a](sub/here.md#a-title-too) [b](#own) [c](https://example.com/gone.md)", 0),
            ("docs/b.md", "[a](here.md) [b](sub/here.md#code) [c](#gone) ![d](gone.png)", 4),
            ("message.cc", "docs/sub/here.md#a-title-too, ../sub/here.md, https://example.com/gone.md", 0),
            ("alerts.yml", "gone.md, docs/here.md, ../sub/here.md#gone, file:/usr/share/doc/brigade/gone.md", 4),
        ):
            (root / name).write_text(text)
            found = list(dead_links(root, name))
            assert len(found) == dead, (text, found)


def violations() -> list[str]:
    return [dead for name in all_files() if name not in NOT_READ for dead in dead_links(ROOT, name)]
