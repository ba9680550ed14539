"""Finds what a program offers without a node: commands, flags and limit fields."""

import re
from collections.abc import Iterator

from surface_examples import LIMIT_FORMS, LIMIT_NAMES, RATE
from surface_lines import REQUIRES
from three_nodes import Cluster, limits_file


def help_surface(cluster: Cluster, *command: str) -> Iterator[str]:
    name = " ".join(["cli brigade", *command])
    yield name
    section, position = "", 0
    for line in cluster.run(*command, "--help").stdout.splitlines():
        if heading := re.fullmatch(r" *(Options|Positionals|Subcommands):", line):
            section = heading[1]
        elif entry := re.match(r" {2,4}(\S+)( \S.{0,26}\S*(?: REQUIRED)?)?", line):
            word, rest = entry[1], (entry[2] or "").split("  ")[0]
            if section == "Subcommands":
                yield from help_surface(cluster, *command, word)
            elif section == "Positionals":
                position += 1
                yield f"{name}: argument {position}"
                yield from [f"{name}{REQUIRES}argument {position}"] * (" REQUIRED" in line)
            elif word.startswith("-"):
                flag = word.split(",")[-1] + (" VALUE" if re.match(r" (TEXT|U?INT|FLOAT|:)", rest) else "")
                yield f"{name}: {flag}"
                yield from [f"{name}{REQUIRES}{flag}"] * (" REQUIRED" in line)
                for choices in re.findall(r":\{(\S*)\}", line):
                    yield from (f"{name}: {flag} may be {choice}" for choice in choices.split(","))


def limits_surface(cluster: Cluster) -> Iterator[str]:
    for form in [f"name: a, {form}" for form in LIMIT_FORMS] + [f"name: {name}, {RATE}" for name in LIMIT_NAMES]:
        if cluster.accepts(form):
            yield f"limits file: {{{form}}}"
    for inside in ("", "bucket", "lend", "queue", "adapt", "ban"):  # the program lists its fields when it meets an unknown one
        unknown = f"{inside}: {{zzz: 1}}" if inside else "zzz: 1"
        said = cluster.run("limit", "apply", "-", "--check", stdin=limits_file([f"name: a, {RATE}, {unknown}"])).stderr
        for names in re.findall(r"expected one of ([\w, ]+)", said):
            yield from (f"limits file: field {inside}.{name}".replace(" .", " ") for name in re.findall(r"\w+", names))
