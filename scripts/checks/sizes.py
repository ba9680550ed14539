"""Lengths: classes 1,000 lines, functions 70, lines 100 columns, constructors 5 parameters. A file over 600 (tests 800) gets a warning.

A class counts with its member functions in all sources of its folder. A source counts without those of its largest class.
So cutting a class into several files gains nothing.
"""
import collections
import re

from common import ROOT, report, sources

FILE_MAX, TEST_FILE_MAX, FUNCTION_MAX, COLUMNS_MAX, PARAMETERS_MAX = 600, 800, 70, 100, 5
CLASS_MAX = 1000
LARGER_CLASSES = {"sim/cluster/World": 1200, "src/gossip/State": 1100}
MEMBER_FUNCTION = re.compile(r"^(?=[^\s/#])[^\n(=]*?\b([A-Z]\w*)::[~\w]+\(.*?(?:^\}|\{\}$|= default;)", re.M | re.S)


def class_lengths(text: str) -> collections.Counter[str]:
    """Returns the lines of the member functions that a source defines, by class."""
    lengths: collections.Counter[str] = collections.Counter()
    for function in MEMBER_FUNCTION.finditer(text):
        lengths[function[1]] += function[0].count("\n") + 1
    return lengths


def function_lengths(lines):
    """Yields (first line, length) of blocks that open at column 0 and are functions."""
    start = None
    for number, line in enumerate(lines, 1):
        if start is None:
            if re.match(r"^[A-Za-z].*\)( const)?( noexcept)?( override)? \{$", line) or (
                re.match(r"^ {4,}.*\)( const)?( noexcept)? \{$", line)
                and number > 1
                and re.match(r"^[A-Za-z]", lines[number - 2])
            ):
                start = number
        elif line.startswith("}"):
            yield start, number - start + 1
            start = None


def constructor_violations(text):
    for name, parameters in re.findall(r"^  (?:explicit )?([A-Z]\w+)\(([^()]*)\)[;: {]", text, re.M):
        count = len([p for p in re.sub(r"<[^<>]*>", "", parameters).split(",") if p.strip()])
        if count > PARAMETERS_MAX:
            yield f"{name} takes {count} constructor parameters, at most {PARAMETERS_MAX}"


def violations(root=ROOT):
    found = []
    classes = collections.Counter()
    for path in sources(root=root):
        name = path.relative_to(root)
        text = path.read_text()
        lines = text.splitlines()
        limit = TEST_FILE_MAX if name.parts[0] == "tests" else FILE_MAX
        if name.parts[0] != "tests":
            lengths = class_lengths(text)
            classes.update({f"{name.parent}/{one}": length for one, length in lengths.items()})
            limit += max(lengths.values(), default=0)
        if len(lines) > limit:
            print(f"sizes: warning: {name} has {len(lines)} lines, over {limit}: does it still have one job?")
        for number, line in enumerate(lines, 1):
            if len(line) > COLUMNS_MAX:
                found.append(f"{name}:{number}: {len(line)} columns, at most {COLUMNS_MAX}")
        if name.parts[0] != "tests":
            for start, length in function_lengths(lines):
                if length > FUNCTION_MAX:
                    found.append(f"{name}:{start}: function of {length} lines, at most {FUNCTION_MAX}")
        if path.suffix == ".h":
            found.extend(f"{name}: {problem}" for problem in constructor_violations(text))
    for one, length in classes.items():
        if length > (limit := LARGER_CLASSES.get(one, CLASS_MAX)):
            found.append(f"{one}: class of {length} lines, at most {limit}")
    return found


if __name__ == "__main__":
    report("sizes", violations())
