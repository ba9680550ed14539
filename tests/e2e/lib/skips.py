"""Reports tests that did not run, so that scripts/test counts them as skipped and not as passed."""

import sys
from typing import NoReturn

EXIT_SKIPPED = 77


def skip_test(reason: str) -> NoReturn:
    """Ends a program that has tested nothing. Under pytest it skips only the test, or the file that is being imported."""
    if pytest := sys.modules.get("pytest"):
        pytest.skip(reason, allow_module_level=True)
    print(reason, flush=True)
    sys.exit(EXIT_SKIPPED)


def skip_part(part: str, reason: str) -> None:
    """Reports one part that cannot run here. The program goes on, and its exit code covers the other parts."""
    print(f"SKIPPED: {part}: {reason}\n", end="", flush=True)  # one write, since threads may share stdout
