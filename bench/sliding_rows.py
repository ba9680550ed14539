"""Rows 52 and 53: sliding windows, beside the moving window of `limits` on Redis, and before a partner that counts requests."""
import argparse
import functools
import time

from keyed_load import Cost, Target, command
from keyed_rows import SETTLE_S, alone, compared, median_of
from measure import CannotRun, Line, NotHere, above, alternate, resident_bytes
from partner_rows import MINUTE, REQUESTS, declare, disturb, owner, release, serving, start_workers
from redis_rows import Client
from servers import ROOT, Bench, await_true

NUMBER, SECONDS = 100, 3600  # no entry ends during a run, and nothing is refused
SCRIPT = ROOT / "build/tools/python/limits/resources/redis/lua_scripts/acquire_moving_window.lua"
TRIAL_SECONDS = 260
SMALL_ANSWERS = (2, 4, 6, 8)  # as `max_tokens`, so that only the requests are scarce


def row_52(options: argparse.Namespace) -> list[Line]:
    """Three nodes with one shard, whose bound is a million keys. Every request is admitted."""
    if not SCRIPT.exists():
        raise NotHere("the package `limits` is missing: run scripts/setup frameworks")
    with Bench(options.disk) as bench:
        nodes, redis = bench.cluster(3, "--shards", "1", "--bms-term", "0s"), bench.redis()
        nodes[0].apply([{"name": "api", "per": "key", "rate": f"{NUMBER}/{SECONDS}s", "window": "sliding"}])
        leader = owner(nodes, "api", "?key=any")
        script = Client(redis.port).ask("SCRIPT", "LOAD", SCRIPT.read_text()).decode()
        request = command("BRIGADE.ACQUIRE", "api", "KEY", "{key}")
        ours, cluster = Target([leader], [leader.redis], request), Target(nodes, [leader.redis], request)
        theirs = Target([redis], [redis.port],
                        command("EVALSHA", script, "1", "{key}", str(time.time()), str(NUMBER), str(SECONDS), "1"))
        empty = [resident_bytes(server.pid) for server in (leader, redis)]
        lines, filled = [], 0
        for keys in (options.scaled(options.keys) // 10, options.scaled(options.keys)):
            for side in (ours, theirs):
                side.measure(skip=filled, keys=keys - filled, requests=keys - filled, spread="in-order", pipeline=64, seconds=3600)
            filled = keys
            mine, other = ((resident_bytes(server.pid) - before) / keys for server, before in zip((leader, redis), empty, strict=True))
            lines.append(compared(52, f"{keys:,} keys: memory for each key at the owner", mine, max(1, other), "bytes", None))
            costs: list[list[Cost]] = alternate(options.runs, *(
                functools.partial(side.measure, SETTLE_S / options.scale, keys=keys, seconds=(options.seconds or 1) / options.scale)
                for side in (ours, cluster, theirs)))
            at_owner, at_all, at_redis = (median_of(runs, "cpu_us") for runs in costs)
            lines += [compared(52, f"{keys:,} keys: CPU for an admission at the owner", at_owner, at_redis, "us", 2),
                      compared(52, f"{keys:,} keys: CPU for an admission at all three nodes", at_all, at_redis, "us", None)]
        return lines


def row_53(options: argparse.Namespace) -> list[Line]:
    """The program examples/ai_api/provider.py, through a rolling restart and a crash of the window's owner."""
    with serving((0.05, 0.5)) as partner, Bench() as bench:
        nodes = bench.cluster(3)
        declare(nodes)
        workers = start_workers(bench, nodes, partner, SMALL_ANSWERS)
        release(workers)
        await_true(lambda: all(worker.alive() for worker in workers) and partner.served, "no call reached the partner")
        disturb(nodes, options.scaled(TRIAL_SECONDS), "provider-requests")
        for worker in workers:
            worker.alive()
            worker.stop()
        times, refused = [call.at for call in partner.served], len(partner.refused)
    # Calls come in bursts. So use is measured by how soon each place in the window is taken again.
    turns = [later - first for first, later in zip(times, times[REQUESTS:], strict=False)]
    if not turns:
        raise CannotRun("the run was too short for a second window")
    return [alone(53, "calls served", len(times), ""), Line(53, "answered 429", refused, None, "", refused, "0", refused == 0),
            above(53, "request quota used", 100 * MINUTE * len(turns) / sum(turns), "%", 95)]
