"""Tells for which languages `scripts/setup frameworks` has installed libraries, so that a test skips only the others."""

import shutil

from lib import java_programs
from lib.nodes import LIBRARIES
from lib.skips import skip_part

INSTALLED = {"python": (LIBRARIES / "python").exists(), "node": (LIBRARIES / "node_modules").exists(),
             "go": bool(shutil.which("go")), "go-redis": (LIBRARIES / "go-redis").exists(), "java": java_programs.is_installed()}
INSTALLED["functions"] = INSTALLED["python"] and INSTALLED["node"]
REASON = "its language or libraries are not installed: run scripts/setup frameworks"


def can_run(part, language):
    """Reports the part as skipped if not."""
    if not INSTALLED[language]:
        skip_part(part, REASON)
    return INSTALLED[language]
