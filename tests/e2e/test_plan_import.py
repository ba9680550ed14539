"""`plan import` and `plan list` on real nodes. tests/recording/plan_file_test.cc has the forms of the file."""

import pathlib
import signal
import subprocess
import urllib.parse
import urllib.request
from typing import Any

from nodes import BRIGADE, PATIENCE, cluster, until

LIMITS = """limits:
  - {name: calls, per: key, window: month, burst: 100, plans: {gold: {burst: 5000}, free: {burst: 10}}}
  - {name: pace, per: key, rate: 1/m, burst: 5, plans: {gold: {rate: 9/m, burst: 50}, free: {rate: 1/m, burst: 1}}}
  - {name: disk, per: key, window: week, burst: 1, plans: {large: {burst: 9}}}
"""
EXPORTS = "  - {name: exports, per: key, window: month, burst: 2, plans: {gold: {burst: 500}}}\n"
KEYS = [b"plain", b"a,b;c", b'say "hi"', b"two\nlines\r\n", b" padded ", b"=1+1", b"'quoted", b"+4917", b"CORP\\ann", b"a\\nb", b"\t",
        b"\xff\xfe", b"\0", "m\u00fcller\u00a0".encode(), "\ufeffx".encode(), b"# remark", b"1.5E+10", b"#N/A", b"%41", b"key", b"x" * 1024]


def put_plan(node: Any, key: bytes) -> None:
    request = urllib.request.Request(f"http://{node.http}/v1/plan?key={urllib.parse.quote(key)}", b'{"plan":"gold"}', method="PUT")
    urllib.request.urlopen(request, timeout=PATIENCE).close()


def test_the_list_imports_back_whatever_its_keys_contain() -> None:
    with cluster(1, limits=LIMITS) as (node,), cluster(1, limits=LIMITS) as (empty,):
        for key in KEYS:
            put_plan(node, key)
        node.cli("plan", "set", "two", "gold", "--starts-on", "17", "--time-zone", "Asia/Tokyo")
        node.cli("plan", "set", "two", "large", "--starts-on", "sunday")
        node.cli("plan", "set", "mixed", "gold")
        node.cli("override", "set", "pace", "--key", "mixed", "--plan", "free", "--reason", "slowed")
        listed = node.cli("plan", "list", "--csv")
        assert '"two",gold,17,Asia/Tokyo,,\n"two",large,sunday,,,\n' in listed and '"mixed",free,,,pace,\n' in listed
        assert node.run("plan", "import", "-", "--diff", stdin=listed) == (0, "nothing to change\n", "")
        assert empty.cli("plan", "import", "-", stdin=listed) == f"changed {len(KEYS) + 2} of {len(KEYS) + 2} keys\n"
        assert empty.get("/v1/plans") == node.get("/v1/plans") and empty.cli("plan", "list", "--csv") == listed


def test_a_wrong_row_changes_nothing(tmp_path: pathlib.Path) -> None:
    good = "key,plan,starts_on,time_zone\n" + "".join(f"c{number},gold,,\n" for number in range(1500))
    zones = [f"Etc/GMT{hours:+}" for hours in range(-14, 13) if hours]
    zones += [f"Europe/{city}" for city in ("Berlin", "Paris", "Rome", "Oslo", "Riga", "Vienna", "Madrid", "Prague")]
    pairs = "".join(f"{zone} {day},gold,{day},{zone}\n" for zone in zones for day in range(1, 32))
    with cluster(1, limits=LIMITS) as (node,):
        for rows, cause in (("x,glod,,\n", ":1502: no limit has a plan named glod; did you mean `gold`?"),
                            ("x,gold,32,\n", ":1502: starts_on: expected a day of the month"),
                            ("x,gold,,Mars/Base\n", ":1502: time_zone: expected a name"),
                            ("c7,free,,\n", ":1502: line 9 says something else of the key c7 in calls"),
                            (pairs, ":2526: calls would have more than 1024 different pairs"),
                            ("".join(f"d{number},gold,,\n" for number in range(99_000)), ":100002: expected at most 100000 keys")):
            code, _, warned = node.run("plan", "import", "-", stdin=good + rows)
            assert code == 2 and cause in warned and warned.endswith("nothing was changed\n")
        assert node.get("/v1/plans") == {"plans": []}
        file = tmp_path / "export.csv"
        file.write_bytes("Customers\r\n\r\nKey\tName\tPlan\tStarts On\r\nm\u00fcller\tM\tGOLD\t17\r\n\t\t\t\r\n".encode("utf-16"))
        assert node.run("plan", "import", str(file), "--diff")[:2] == (
            1, "calls, key m\u00fcller: plan - -> gold, starts_on - -> 17\npace, key m\u00fcller: plan - -> gold\nthis would change 1 of 1 key\n")
        assert node.get("/v1/plans") == {"plans": []}


def test_a_new_limit_warns_and_the_list_mends_it() -> None:
    with cluster(1, limits=LIMITS) as (node,):
        node.cli("plan", "import", "-", stdin="key,plan,starts_on\nacme,gold,17\nbeta,gold,\ngamma,free,\n")
        node.cli("block", "beta", "--reason", "unpaid")
        for more in (("--diff",), ()):
            warned = node.run("limit", "apply", "-", *more, stdin=LIMITS + EXPORTS)[2]
            assert "exports: 2 keys have one of its plans in other limits" in warned and "exports: 1 key is blocked in other" in warned
        assert node.cli("plan", "import", "-", stdin=node.cli("plan", "list", "--csv")) == "changed 2 of 3 keys\n"
        terms = node.get("/v1/explain/exports?key=acme")["terms"]
        assert (terms["burst"], terms["starts_on"]) == (500, 17)
        assert node.run("limit", "apply", "-", stdin=LIMITS + EXPORTS)[2] == ""


def test_the_list_leaves_alone_what_a_limit_says_of_a_key() -> None:
    keys = ("custom", "barred", "free", "third", "bad-1")
    special = ("  - {name: special, per: key, window: month, burst: 2, plans: {gold: {burst: 500}}, match: [{prefix: bad-, rate: 0}],\n"
               "     keys: {custom: {burst: 1000}, barred: {rate: 0}, free: {exempt: true}, third: {starts_on: 3}}}\n")
    with cluster(1, limits=LIMITS) as (node,):
        node.cli("plan", "import", "-", stdin="key,plan,starts_on\n" + "".join(f"{key},gold,17\n" for key in keys))
        for more in (("--diff",), ()):
            assert node.run("limit", "apply", "-", *more, stdin=LIMITS + special)[2] == ""
        before = [node.get(f"/v1/explain/special?key={key}")["terms"] for key in keys]
        assert node.cli("plan", "import", "-", stdin=node.cli("plan", "list", "--csv")) == "changed 0 of 5 keys\n"
        assert "exports: 5 keys have" in node.run("limit", "apply", "-", stdin=LIMITS + special + EXPORTS)[2]
        assert node.cli("plan", "import", "-", stdin=node.cli("plan", "list", "--csv")) == "changed 5 of 5 keys\n"
        assert [node.get(f"/v1/explain/special?key={key}")["terms"] for key in keys] == before
        assert [(one["plan"], one["starts_on"]) for one in node.get("/v1/plans?limit=exports")["plans"]] == [("gold", 17)] * 5


def test_an_import_warns_of_what_stays() -> None:
    rows = "key,plan\nacme,free\nbeta,free\ntwo,free\ntwo,large\n"
    with cluster(1, limits=LIMITS + EXPORTS) as (node,):
        node.cli("plan", "set", "acme", "gold")
        node.cli("block", "acme", "--reason", "unpaid")
        node.cli("plan", "set", "beta", "gold", "--for", "14d")
        node.cli("plan", "set", "two", "large")
        for more in (("--diff",), ()):
            warned = node.run("plan", "import", "-", *more, stdin=rows)[2]
            assert ":2: the key acme keeps the plan gold in exports, which has no plan free" in warned
            assert ":2: the key acme keeps its block in calls" in warned and ":3: the key beta keeps its trial of gold in pace" in warned
            assert "the key two" not in warned
        assert node.run("plan", "import", "-", stdin=rows) == (0, "changed 0 of 3 keys\n", "")


def test_the_audit_log_or_the_nodes_log_names_each_imported_key() -> None:
    with cluster(1, "--log-level", "info", limits=LIMITS) as (node,):
        node.cli("plan", "import", "-", "--author", "ann", stdin="key,plan,starts_on\nacme,large,sunday\n")
        (event,) = [one for one in node.get("/v1/events")["events"] if "imported" in str(one)]
        assert "acme" in str(event) and "plan large, starts_on sunday (ann: plan import)" in str(event)
        node.cli("plan", "import", "-", stdin="key,plan\n" + "".join(f"c{number},large\n" for number in range(500)))
        assert "plans set for 500 keys" in node.cli("events")
        until(lambda: pathlib.Path(node.log).read_text().count('" of disk: plan large') == 500, "the log has each key once")


def test_an_import_that_a_crash_cuts_short_can_be_repeated(tmp_path: pathlib.Path) -> None:
    file = tmp_path / "customers.csv"
    file.write_text("key,plan,starts_on,time_zone\n" + "".join(f'"c{number:05}",gold,{1 + number % 28},\n' for number in range(5000)))
    with cluster(3, limits=LIMITS) as (first, second, _):
        with subprocess.Popen([BRIGADE, "plan", "import", file, "--node", first.http], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL):
            until(lambda: "plan gold" in second.run("explain", "calls", "--key", "c00000")[1], "the first batch is in")
            first.end(signal.SIGKILL)
        until(lambda: second.run("plan", "import", str(file))[0] == 0, "the import succeeds again")
        assert second.cli("plan", "list", "--csv") == file.read_text()
        assert len(second.get("/v1/plans")["plans"]) == 10_000
