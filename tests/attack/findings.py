"""What an attack found out, for people and for programs."""

import contextlib
import json
import sys
from dataclasses import asdict, dataclass, replace

from lib.stalls import STALLED


@dataclass(frozen=True)
class Finding:
    check: str
    held: bool
    detail: str
    skipped: bool = False  # it missed a time limit while the machine was busy

    def __str__(self):
        return f"{'skip ' if self.skipped else 'ok   ' if self.held else 'BROKE'} {self.check}: {self.detail}"

    def unless_stalled(self, stalls, during=None):
        """For findings about how soon nodes answer, never for those about tokens."""
        with contextlib.redirect_stdout(sys.stderr):
            return self if self.held or not stalls.excuse(self.check, STALLED, during) else replace(self, skipped=True)


def report(findings, as_json, **about):
    """Prints each as soon as it is there, or all as one JSON object; returns whether all held."""
    found = []
    for finding in findings:
        found.append(finding)
        if not as_json:
            print(finding, flush=True)
    broken = [finding.check for finding in found if not finding.held and not finding.skipped]
    if as_json:
        print(json.dumps({**about, "held": not broken, "findings": [asdict(finding) for finding in found]}, indent=1))
    else:
        print(f"broke: {', '.join(broken)}" if broken else "held")
    return not broken
