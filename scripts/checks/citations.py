"""Every section or rule that a comment or a page cites ("protocol 3.4", "protocol L2") is in the protocol, once. No
link is dead (links.py). Each exception that the simulator's model names is there, and each injected bug that the protocol names."""
import collections
import re

import links
from common import ROOT, report, sources

PROTOCOL = "docs/internals/protocol"  # the folder of its pages, and with .md their index
FOLDERS = ("src", "sim", "schema", "tests", "bench", "fuzz", "scripts", "cmake", "docs")
SUFFIXES = (".h", ".cc", ".capnp", ".py", ".cmake", ".txt", ".md", "")

DEFINED = re.compile(r"^(?:#+ (\d+(?:\.\d+)?)\b|(?:\| |\* \*\*)([A-Z]\d+)(?: \||\.\*\*))", re.M)
NUMBER = r"(?:\d+(?:\.\d+)?|[A-Z]\d+)\b"
GAP = r"(?:\s|//|#)+"  # a citation may go on in the next line of its comment
CITED = re.compile(rf"\b[Pp]rotocol{GAP}({NUMBER}(?:(?:,|{GAP}and|{GAP}to){GAP}{NUMBER})*)")
UNKNOWN = re.compile(r"\b((?:[Ss]emantics|[Aa]lgorithms) \d[\d.]*\b)")
BUGS = "src/node/types/injected_bugs.h"
# The last cell of a rule's row, or the rest of a line from "Without it" on.
BUG_PLACE = re.compile(r"^\| [A-Z]\d+ \|.*\|([^|\n]*)\|$|\*Without it(.*)", re.M)


def definitions(page: str) -> collections.Counter[str]:
    """Returns how often the page defines each section and each rule."""
    return collections.Counter(section or rule for section, rule in DEFINED.findall(page))


def unknown_bugs(page, header):
    """Returns the names of injected bugs that the page has and the header lacks."""
    known = {re.sub(r"(?<!^)(?=[A-Z])", "-", name).lower() for name in re.findall(r"\bBUG\(k(\w+),", header)}
    places = " ".join(cell + rest for cell, rest in BUG_PLACE.findall(page))
    return sorted(set(re.findall(r"`([a-z]+(?:-[a-z]+)+)`", places)) - known)


def problems(text, defined):
    """Yields (offset, what is wrong) of each citation that leads nowhere."""
    for citation in CITED.finditer(text):
        for number in re.findall(NUMBER, citation.group(1)):
            if number not in defined:
                yield citation.start(), f"protocol {number} is not in {PROTOCOL}: cite the section that has the rule, or add it"
    for found in UNKNOWN.finditer(text):
        yield found.start(), f"{found.group(1)} is in no page of this project: cite {PROTOCOL} as \"protocol N.M\""


def self_test():
    defined = definitions("# 3. Rights\n## 3.4 Renewing\n| L2 | counts |\nsee 7.7\n| S1 | a row |\n* **S1.** an item\n| R0, B0 | x |\n")
    assert defined == {"3": 1, "3.4": 1, "L2": 1, "S1": 2}, defined
    for text, wrong in (("// (protocol 3.4, L2 and 3)", 0), ("// protocol 3.5", 1), ("// protocol 3 to\n// 9.1", 1),
                        ("// Protocol\n  // L20, 3.4", 1), ("the Redis protocol, 3 of them", 0),
                        ("// protocol 3, S1 and S2", 1), ("// semantics 3.4", 1)):
        found = list(problems(text, defined))
        assert len(found) == wrong, (text, found)
    page = "| A1 | `a-rule` | x | `still-here`, `long-gone` |\n*Without it* (`also-gone`): x\nother `plain-text`\n"
    assert unknown_bugs(page, 'BUG(kStillHere, kPlain, "x")') == ["also-gone", "long-gone"]


def violations(root=ROOT):
    protocol = "".join(page.read_text() for page in [root / f"{PROTOCOL}.md", *sorted(root.glob(f"{PROTOCOL}/*.md"))])
    defined = definitions(protocol)
    found = [f"{PROTOCOL}: {name} names {count} sections or rules: give each its own number" for name, count in defined.items() if count > 1]
    for path in [*sources(SUFFIXES, FOLDERS, root), *sorted(root.glob("*.md"))]:
        if path == root / "scripts/checks/citations.py":
            continue
        text = path.read_text(errors="replace")
        for offset, problem in problems(text, defined):
            found.append(f"{path.relative_to(root)}:{text.count(chr(10), 0, offset) + 1}: {problem}")
    for name in unknown_bugs(protocol, (root / BUGS).read_text()):
        found.append(f"{PROTOCOL}: no injected bug is named {name}: see {BUGS}")
    rows = re.findall(r"^\| `([a-z-]+)` \|", (root / "docs/reference/guarantee.md").read_text(), re.M)
    for path in sorted(root.glob("sim/model/*.cc")):
        for row in re.findall(r'\b(?:excused|may_exceed)\(\s*"([^"]*)"|(?<!::)\bmay_forget\(', path.read_text()):
            if row not in rows:
                found.append(f"{path.relative_to(root)}: an excess needs a row of docs/reference/guarantee.md, and '{row}' is none")
    return found


if __name__ == "__main__":
    self_test()
    links.self_test()
    report("citations", violations() + links.violations())
