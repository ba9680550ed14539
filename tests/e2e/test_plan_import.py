"""`plan import` and `plan list` on real nodes. tests/recording/plan_file_test.cc has the forms of the file."""

import csv
import json
import pathlib
import signal
import subprocess
import urllib.parse
import urllib.request
from typing import Any

from lib.nodes import BRIGADE, PATIENCE, cluster, until

LIMITS = """limits:
  - {name: calls, per: key, window: month, burst: 100, plans: {gold: {burst: 5000}, free: {burst: 10}}}
  - {name: pace, per: key, rate: 1/m, burst: 5, plans: {gold: {rate: 9/m, burst: 50}, free: {rate: 1/m, burst: 1}}}
  - {name: disk, per: key, window: week, burst: 1, plans: {large: {burst: 9}}}
"""
EXPORTS = "  - {name: exports, per: key, window: month, burst: 2, plans: {gold: {burst: 500}}}\n"
KEYS = [b"plain", b"a,b;c", b'say "hi"', b"two\nlines\r\n", b" padded ", b"=1+1", b"'quoted", b"+4917", b"CORP\\ann", b"a\\nb", b"\t",
        b"\xff\xfe", b"\0", "m\u00fcller\u00a0".encode(), "\ufeffx".encode(), b"# remark", b"1.5E+10", b"#N/A", b"%41", b"key", b"x" * 1024,
        b"a;=1+1", b"a;'=1", b'a; "@b']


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
        assert "a;=" not in listed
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


def test_a_new_limit_and_the_list_leave_alone_what_a_limit_says_of_a_key() -> None:
    keys = ("custom", "barred", "free", "third", "bad-1")
    special = ("  - {name: special, per: key, window: month, burst: 2, plans: {gold: {burst: 500}}, match: [{prefix: bad-, rate: 0}],\n"
               "     keys: {custom: {burst: 1000}, barred: {rate: 0}, free: {exempt: true}, third: {starts_on: 3}}}\n")
    with cluster(1, limits=LIMITS) as (node,):
        node.cli("plan", "import", "-", stdin="key,plan,starts_on\n" + "".join(f"{key},gold,17\n" for key in keys))
        for more in (("--diff",), ()):
            assert node.run("limit", "apply", "-", *more, stdin=LIMITS + special)[2] == ""
        before = [node.get(f"/v1/explain/special?key={key}")["terms"] for key in keys]
        assert node.cli("plan", "import", "-", stdin=node.cli("plan", "list", "--csv")) == "changed 0 of 5 keys\n"
        assert [one["plan"] for one in before] == [None, None, None, "gold", None] and before[3]["starts_on"] == 3
        assert "exports: the key third gets no plan" in node.run("limit", "apply", "-", stdin=LIMITS + special + EXPORTS)[2]
        assert [node.get(f"/v1/explain/special?key={key}")["terms"] for key in keys] == before
        assert [(one["plan"], one["starts_on"]) for one in node.get("/v1/plans?limit=exports")["plans"]] == [("gold", 17)] * 4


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


def test_keys_that_a_spreadsheet_has_rewritten_reach_their_customers() -> None:
    rewritten = {"00042": "42", "1e5": "100000", "1-2": "2027/01/02", "true": "TRUE", "+15550100": "15550100", "# 17": "# 17",
                 "12345678901234567890": "1.23457E+19", "NA": "", "acme": "acme", "$12": "12", "5%": "0.05"}
    with cluster(1, limits=LIMITS) as (node,):
        for key in rewritten:
            node.cli("plan", "set", key, "free")
        header, *rows = csv.reader(node.cli("plan", "list", "--csv").splitlines())
        saved = [header] + [[rewritten[key.lstrip("'")], "gold", *rest] for key, _, *rest in rows]
        code, said, warned = node.run("plan", "import", "-", stdin="".join(",".join(row) + "\n" for row in saved))
        assert (code, said) == (0, "changed 11 of 11 keys\n") and warned.count("as encoded_key says") == 4 and "new" not in warned
        assert {one["key"]: one["plan"] for one in node.get("/v1/plans")["plans"]} == dict.fromkeys(rewritten, "gold")


def test_ordinary_numbers_need_no_encoded_key() -> None:
    with cluster(1, limits=LIMITS) as (node,):
        node.cli("plan", "import", "-", stdin="key,plan,encoded_key\n1042,gold,%31%30%34%32\n12345678901,free,\n")
        assert list(csv.reader(node.cli("plan", "list", "--csv").splitlines())) == [
            ["key", "plan", "starts_on", "time_zone"], ["1042", "gold", "", ""], ["12345678901", "free", "", ""]]


def test_a_new_key_is_counted_and_may_not_be_a_known_one_as_a_number() -> None:
    with cluster(1, limits=LIMITS) as (node,):
        node.cli("plan", "import", "-", stdin="key,plan\n00042,free\n1042,free\n100000,free\n1234567890123456789,free\n5%,free\n")
        for key, known in (("42", "00042"), ("1042.0", "1042"), ('"1,042"', "1042"), ("1e5", "100000"), ("0.05", "5%"),
                           ("1234567890123450000", "1234567890123456789")):
            code, _, warned = node.run("plan", "import", "-", stdin=f"key,plan\n{key},gold\n")
            assert code == 2 and f"is new, but as a number it is the known key {known}:" in warned
        both = "Customer ID,Tier\n42,gold\n00042,gold\n43,gold\n"
        named = ("plan", "import", "-", "--key-column", "customer id", "--plan-column", "Tier")
        assert "--key-column and --plan-column" in node.run("plan", "import", "-", stdin=both)[2]
        assert node.run(*named, "--diff", stdin=both)[2] == "brigade: 2 keys are new, with no plan so far\n"
        assert json.loads(node.cli(*named, "--json", stdin=both)) == {"keys": 3, "changed": 3, "new": 2}


def test_a_huge_file_gets_an_error_also_in_little_memory(tmp_path: pathlib.Path) -> None:
    file = tmp_path / "huge.csv"
    for rows, cause in ((("acme,gold\n" for _ in range(3_000_000)), "expected at most 2000000 lines"),
                        ((f"acme,{i:0120},{i:0121},{i:0122}\n" for i in range(500_000)), "out of memory")):
        with file.open("w") as out:
            out.write("key,plan,starts_on,time_zone\n")
            out.writelines(rows)
        done = subprocess.run(["prlimit", f"--as={300 * 2**20}", BRIGADE, "plan", "import", file], capture_output=True, text=True, check=False)
        assert done.returncode == 2 and cause in done.stderr
    file.unlink()
