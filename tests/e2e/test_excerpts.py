"""A block that begins with the name of a file in examples/ or deploy/ shows lines of that file."""

import re

from lib.shown_commands import ROOT, excerpt_of


def test_excerpts_have_the_lines_of_their_files() -> None:
    pages = [ROOT / "README.md", *ROOT.glob("docs/**/*.md"), *ROOT.glob("clients/*/README.md")]
    blocks = [(page, block) for page in pages for block in re.findall(r"^ *```\w*\n *(.*?)^ *```$", page.read_text(), re.MULTILINE | re.DOTALL)]
    excerpts = [(page, path, block.splitlines()[1:]) for page, block in blocks if (path := excerpt_of(block))]
    assert excerpts
    for page, path, shown in excerpts:
        lines = (line.strip() for line in path.read_text().splitlines())
        for line in (line.strip() for line in shown):
            assert line in ("", "...") or line in lines, f"{page.name} shows a line that {path.name} lacks there: {line}"
