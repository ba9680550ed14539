"""Reads the commands that a page of the manual shows, and compares what they print with the page."""

import pathlib
import re

ROOT = pathlib.Path(__file__).resolve().parents[3]
RESERVATION = r"[0-9a-f]{12}-[-0-9a-f.]+"  # as the documents have it


def excerpt_of(block):
    """The project's file that a block's first line names, as in `# examples/shop.py`, or None."""
    name = re.match(r"(?:#|//|<!--) ((?:examples|deploy)/\S+)(?: -->)?\n", block)
    return name and ROOT / name[1]


def whole(block):
    """For an excerpt, its whole file under its own name, as a reader would copy it. Other blocks stay."""
    if not (path := excerpt_of(block)):
        return block
    text = path.read_text()
    heading = block.partition("\n")[0].replace(str(path.relative_to(ROOT)), path.name)
    return text if text.startswith("limits:") else f"{heading}\n{text}"


def parts(text):
    """Fenced blocks as ("```", lines), commands as ("$", command, the lines that it prints)."""
    found = []
    for block in re.findall(r"^```\w*\n(.*?)^```$|((?:^    [^\n]*\n|^\n(?=    ))+)", text, re.MULTILINE | re.DOTALL):
        if block[0]:
            found.append(("```", whole(block[0])))
            continue
        for line in (line[4:] for line in block[1].splitlines()):
            if line.startswith("$ "):
                found.append(("$", line[2:], []))
            elif found and found[-1][0] == "$" and line.strip():
                found[-1][2].append(re.sub(r"\s+# .*", "", line))
    return found


def shown_file(text):
    """The file that a block's first line names in a comment, or None."""
    name = re.match(r"(?:#|//|<!--) (\S+\.\w+)(?: -->)?\n", text)
    return name and name[1]


def same(wanted, line):
    numbers = r"(?<![\w.])\d+(?![\w.])"
    texts = re.split(f"({RESERVATION}|{re.escape('...')}|{numbers})", wanted)
    pattern = "".join(re.escape(text) if i % 2 == 0 else
                      r"(-?\d+)" if text.isdigit() else ".*" for i, text in enumerate(texts))
    match = re.fullmatch(pattern, line)
    expected = [int(text) for text in texts[1::2] if text.isdigit()]
    return match and all(abs(int(got) - want) <= want // 10 for got, want in zip(match.groups(), expected, strict=True))


def missing_line(wanted, output):
    """The first of the wanted lines that is not there, in their order."""
    lines = iter([line.strip() for line in output.splitlines() if line.strip()])
    more = False
    for want in wanted:
        if want.strip() == "...":
            more = True
            continue
        found = next((line for line in lines if not more or same(want.strip(), line)), "")
        if not same(want.strip(), found):
            return want
        more = False
    return None
