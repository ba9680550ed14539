"""Attacks real nodes, each in a network namespace of its own, and judges what their clients saw.

Without a name: faults drawn by a seed, while clients spend limits of all kinds at all nodes. Each check has a line:
  bound      for every interval: admitted <= burst + rate x length, of every limit, while it changes too
  slots      at no time more than in_flight slots that are neither settled nor older than hold
  ids        an acknowledged request with an id is charged once, an unanswered one at most once
  errors     who is told that nothing was decided has not paid
  refunds    a settled reservation gives back no more than was not used
  answers    requests meet no errors any more soon after the last fault
  ready      nor is any node unready
  processes  no node ends by itself
"""

import argparse
import os
import shutil
import signal
import sys
import tempfile
import time
import traceback

import network
from campaign import campaign
from faults import PLANS
from findings import report
from lib.nodes import BRIGADE
from scenarios import heal, leader
from several import several
from storage import storage

# Name: what it runs, and the most seconds that it may take besides --seconds.
ATTACKS = {"campaign": (campaign, 300), "heal": (heal, 240), "leader": (leader, 180), "several": (several, 180),
           "storage": (storage, 120)}
DEFAULT_FAULTS = "partition,kill,pause,loss"


def listing():
    return "\n".join(f"  {name:10} {attack.__doc__}" for name, (attack, _) in ATTACKS.items())


def faults(text):
    kinds = text.split(",")
    for kind in kinds:
        if kind not in PLANS:
            raise argparse.ArgumentTypeError(f"{kind!r} is none of {', '.join(PLANS)}")
    return kinds


def arguments():
    parser = argparse.ArgumentParser(
        prog="scripts/attack", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter,
        epilog=f"attacks:\n{listing()}\n\nNeeds root, iproute2 and nftables; no packet leaves this machine. "
               "BRIGADE_BIN: the program (build/release/brigade).\n"
               "Exit code: 0 all held, 1 something broke, 2 this machine does not permit it.")
    parser.add_argument("attack", nargs="?", choices=ATTACKS, default="campaign", help="one of those below (campaign)")
    parser.add_argument("--seconds", type=float, default=30, help="how long campaign and storage do damage (30)")
    parser.add_argument("--seed", type=int, help="the same faults again (a new one each time)")
    parser.add_argument("--faults", type=faults, default=faults(DEFAULT_FAULTS), metavar="KIND,...",
                        help=f"of {', '.join(PLANS)} ({DEFAULT_FAULTS})")
    parser.add_argument("--nodes", type=int, default=5, choices=range(3, 10), metavar="3..9", help="in campaign (5)")
    parser.add_argument("--json", action="store_true", help="findings as JSON")
    parser.add_argument("--list", action="store_true", help="what attacks there are")
    return parser.parse_args()


def stop(number, _frame):
    sys.exit(128 + number)


def too_long(*_):
    raise TimeoutError("the attack took longer than it may")


def main():
    options = arguments()
    if options.list:
        print(listing())
        return 0
    try:
        if not os.access(BRIGADE, os.X_OK):
            raise network.NotPermitted(f"{BRIGADE} is not built")
        network.enter_namespaces()
        return run(options)
    except network.NotPermitted as why:
        print(f"SKIPPED: attack: {why}", file=sys.stderr)  # a usage error has the same exit code
        return 2


def run(options):
    """Leaves nothing behind, however it ends, but the logs of an attack that broke something."""
    attack, besides = ATTACKS[options.attack]
    options.seed = options.seed or int(time.time())
    for number in (signal.SIGTERM, signal.SIGINT, signal.SIGHUP):
        signal.signal(number, stop)
    signal.signal(signal.SIGALRM, too_long)
    signal.alarm(int(options.seconds + besides))
    folder = tempfile.mkdtemp(prefix="brigade-attack-")
    begun = time.monotonic()
    held = True

    def say(words):
        line = f"[{time.monotonic() - begun:6.1f}s] {words}"
        print(line, file=sys.stderr, flush=True)
        with open(f"{folder}/attack.log", "a") as log:
            log.write(line + "\n")

    try:
        say(f"{options.attack}, --seed {options.seed}")
        held = report(attack(options, folder, say), options.json, attack=options.attack, seed=options.seed)
    except network.NotPermitted:
        raise
    except Exception as trouble:
        held = False
        traceback.print_exc()
        print(f"broke: {trouble}")
    finally:
        for entry in os.scandir(folder):
            if entry.is_dir():
                shutil.rmtree(entry.path, ignore_errors=True)
        if held:
            shutil.rmtree(folder)
        else:
            print(f"what nodes and clients wrote down: {folder}", file=sys.stderr)
    return 0 if held else 1
