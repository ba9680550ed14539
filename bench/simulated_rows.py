"""Rows 42 and 43: studies of brigade-sim, whose figures do not depend on the machine."""
import argparse
import re

from keyed_rows import alone
from measure import CannotRun, Line
from program_rows import output
from servers import program


def printed(pattern: str, *words: str) -> list[tuple[str, ...]]:
    found = re.findall(pattern, output(program("brigade-sim"), *words), re.MULTILINE)
    if not found:
        raise CannotRun(f"brigade-sim {words[0]} printed no table")
    return found


def row_42(options: argparse.Namespace) -> list[Line]:
    """The controller was not tuned on the services from 9001 on."""
    table = printed(r"^(slots|rate) +([\d.]+) +([\d.]+) +([\d.]+)",
                    "adaptive", "--random", str(options.scaled(200)), "--first", "9001", "--quick")
    return [alone(42, f"adaptive {kind}, of the oracle's goodput: {name}", float(figure), "%")
            for kind, *figures in table for name, figure in zip(("mean", "tenth percentile", "worst"), figures, strict=True)]


def row_43(options: argparse.Namespace) -> list[Line]:
    table = printed(r"^ *(\d+)(?: +[\d.]+){3} +([\d.]+) +([\d.]+) +([\d.]+) s", "traffic", "--nodes", "10" if options.smoke else "10,100,490")
    names = (("sent by a node", "kbit/s"), ("sent by the busiest", "kbit/s"), ("time between updates on a peer's load", "s"))
    return [alone(43, f"{nodes} nodes: {name}", float(figure), unit)
            for nodes, *figures in table for (name, unit), figure in zip(names, figures, strict=True)]
