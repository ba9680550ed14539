"""What a newcomer types first: help, version, and the `list` of a noun. tests/cli/help_test.cc parses the examples."""

import json
import re
import subprocess

from lib.nodes import BRIGADE, PATIENCE


def brigade(*words, code=0):
    done = subprocess.run([BRIGADE, *words], capture_output=True, text=True, timeout=PATIENCE, check=False)
    assert done.returncode == code, done
    return done.stderr if code else done.stdout


def listed(*command):
    yield command
    for name in re.findall(r"^  ([a-z]+) ", brigade(*command, "--help").partition("\nSubcommands:\n")[2], re.MULTILINE):
        yield from listed(*command, name)


def test_help_reaches_every_command_of_the_man_page_with_its_usage_and_an_example():
    commands = list(listed())
    in_manual = re.findall(r"^\.SS brigade (.*)", brigade("man"), re.MULTILINE)
    assert {"node", "limit list"} <= set(in_manual) <= {" ".join(command) for command in commands}
    for command in commands:
        text, called = brigade("help", *command), " ".join(["brigade", *command])
        assert text == brigade(*command, "--help")
        assert re.search(rf"^Usage: {called} .*\n\nExamples:\n  {called}\b", text, re.MULTILINE), text


def test_help_for_a_misspelt_command_suggests_the_right_one():
    assert "did you mean `status`?" in brigade("help", "staus", code=2)


def test_version_is_a_command_too():
    assert brigade("version") == brigade("--version") != ""


def test_limit_list_is_limits(shared_nodes):
    node = shared_nodes[0]
    node.cli("limit", "apply", "-", stdin="limits: [{name: listed, per: key, rate: 5/s, burst: 7}]")
    assert re.search(r"^listed +shared +key +5/s +7 ", node.cli("limit", "list"), re.MULTILINE)
    assert node.cli("limit", "list", "--json") == node.cli("limits", "--json")


def test_user_list_shows_rights_and_no_hashes(tmp_path):
    file = tmp_path / "users.yaml"
    assert "name the file that the nodes have in --users" in brigade("user", "list", file, code=2)
    brigade("user", "new", "ops", file, "--may", "operate")
    brigade("user", "new", "shop", file, "--may", "decide", "--limits", "shop/*,api", "--keys", "eu:*")
    brigade("user", "new", "shop", file)
    file.write_text(file.read_text() + "anonymous: [metrics]\n")
    assert brigade("user", "list", file).splitlines() == ["USER         MAY      LIMITS       KEYS  TOKENS",
                                                          "ops          operate  *            *          1",
                                                          "shop         decide   shop/*, api  eu:*       2",
                                                          "(anonymous)  metrics  *            *          -"]
    assert json.loads(brigade("user", "list", file, "--json")) == {
        "anonymous": ["metrics"],
        "users": [{"name": "ops", "may": ["operate"], "limits": [], "keys": [], "tokens": 1},
                  {"name": "shop", "may": ["decide"], "limits": ["shop/*", "api"], "keys": ["eu:*"], "tokens": 2}]}
    file.write_text("users: [{name: ops, mai: [read]}]\n")
    assert "users.yaml:1" in brigade("user", "list", file, code=2)
