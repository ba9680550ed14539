"""Reports the results of pytest files as scripts/test counts them."""

import pytest
from e2e.lib.termination import SIGNALS


def pytest_exception_interact(node, call):
    """After a signal, pytest would take the exit for a failure, and go on with the next test."""
    if call.excinfo.errisinstance(SystemExit) and call.excinfo.value.code in [128 + number for number in SIGNALS]:
        node.session.shouldstop = "stopped by a signal"


def pytest_sessionfinish(session, exitstatus):
    """A file may be skipped as a whole. One without any test fails."""
    stats = session.config.pluginmanager.get_plugin("terminalreporter").stats
    if exitstatus == pytest.ExitCode.NO_TESTS_COLLECTED and "skipped" in stats:
        session.exitstatus = pytest.ExitCode.OK


def pytest_terminal_summary(terminalreporter):
    """Each test counts once, also if its fixture fails afterwards. An expected failure counts as skipped."""
    def reports(*outcomes):
        return [report for outcome in outcomes for report in terminalreporter.stats.get(outcome, ())]

    failed = {report.nodeid for report in reports("failed", "error")}
    ran = failed | {report.nodeid for report in reports("passed", "xpassed")}
    lines = {f"SKIPPED: {report.nodeid}: {report.longrepr[2].removeprefix('Skipped: ')}" for report in reports("skipped")}
    lines |= {f"SKIPPED: {report.nodeid}: expected to fail" for report in reports("xfailed")}
    for report in reports("passed", ""):  # pytest hides what skip_part() prints in a test that passes
        lines |= {line for line in report.capstdout.splitlines() if line.startswith("SKIPPED: ")}
    for line in [*sorted(lines), f"pytest: {len(failed)} tests failed out of {len(ran)}"]:
        terminalreporter.write_line(line)
