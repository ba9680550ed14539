"""The figures that the README repeats: a table of servers, and the items of a list."""
from balancer_rows import ALL_SLOW, BATCH_BALANCER, ONE_SLOW, OVERLOAD, SLOW_PARTNER
from figures import Figures
from tables import SINGLE, keyed, servers


def shedding(figures: Figures) -> str:
    return servers(figures, [scene.name for scene in (BATCH_BALANCER, SLOW_PARTNER, ALL_SLOW, OVERLOAD, ONE_SLOW)])


def many_keys(figures: Figures) -> str:
    rate, quota = ([f"{line.ratio:.1f}" for line in keyed(figures, limit, SINGLE)] for limit in ("100/m", "10,000 a day"))
    return (f"With `100/m` for each of a million customers, three replicated nodes together use {rate[0]} times the CPU of one Redis with an\n"
            f"  equivalent Lua script when clients send each key to its owner, as Brigade's do. With any other client it is {rate[1]} times.\n"
            f"  For a daily quota, which also stores each key's use, the figures are {quota[0]} and {quota[1]}.")


def utilisation(figures: Figures) -> str:
    calm, crashes = (min(figures.line("utilisation", f"{case}: util*").ours for case in figures.cases("utilisation", f"(.*{faults}):"))
                     for faults in ("no faults", "crashes"))
    return (f"On two recorded production traces, five unevenly loaded nodes admit at least {calm:.1f} % of what one ideal central bucket would, "
            f"and {crashes:.1f} % when\n  nodes crash. [Burstier traffic gets less](docs/performance.md#utilisation).")


ITEMS = [many_keys, utilisation]
