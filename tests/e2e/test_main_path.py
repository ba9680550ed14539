"""The six pages of the main path do what they show, typed in order into one shell. The commands for real machines need
the package and systemd, so tests/e2e/lib/released.py runs those."""

import re

from lib.walkthrough import ROOT, shares_are_equal_and_full, terminal

PAGES = {name: (ROOT / f"docs/{name}.md").read_text() for name in ("start", "concepts", "limits", "connect", "deploy", "on-call")}
# A customer's tokens refill in minutes, so these print the same on any machine.
EXACT = re.compile(r"for |curl |redis-cli |python3 |brigade (acquire renders|limit|plan|usage)")
CLAIMS = {"concepts": [("brigade buckets", shares_are_equal_and_full)]}


def test_each_page_leads_to_the_next() -> None:
    names = list(PAGES)
    for number, name in enumerate(names[1:], 2):
        assert re.search(rf"\nNext: \[{number}\. [\w ]+\]\({name}\.md\)\.\n$", PAGES[names[number - 2]]), name


def test_on_call_has_every_alert_that_pages() -> None:
    rules = re.findall(r"alert: (\w+)\n.*?labels: \{severity: (\w+)", (ROOT / "deploy/alerts.yml").read_text(), re.DOTALL)
    assert set(re.findall(r"\bBrigade[A-Z]\w+", PAGES["on-call"])) == {name for name, severity in rules if severity == "page"}


def test_on_call_has_every_reason_of_a_refusal() -> None:
    table = (ROOT / "docs/reference/http.md").read_text().partition("does waiting help?")[2].partition("\n\n")[0]
    reasons = re.findall(r"^\| `\w+`", table, re.MULTILINE)
    assert reasons and [reason for reason in reasons if reason not in PAGES["on-call"]] == []


def test_the_commands_and_programs_do_what_the_pages_say() -> None:
    with terminal(EXACT) as shell:
        for name, text in PAGES.items():
            assert shell.follow(text, CLAIMS.get(name, ())) >= 3, name
