"""Row 31: how good the two warnings are on recorded traffic, beside a straight line. BRIGADE_TRACES names its folder.

It repeats the formulas of `RUNS OUT` (usage_command.cc) and of the alert BrigadeLimitSoonReached (deploy/alerts.yml).
"""
import argparse
import csv
import itertools
import os
import pathlib
import statistics
from collections.abc import Callable

from measure import Line, NotHere, told

ROW = 31
STEP_S = 300
HOUR = 3600 // STEP_S
DAY = 24 * HOUR
AHEAD = 3 * HOUR
SMOOTHED = 3  # steps, as `rate(...[15m])`
PENDING = 4  # steps in a row, as `for: 15m`
PERCENTILES = (80, 90, 95)  # of a series' load; each is tried as its limit

Series = list[float]  # requests in each step
Forecast = Callable[[Series, int], float]  # the highest load of the three hours after a step


def read_series(path: pathlib.Path) -> Series:
    """A step without a sample repeats the one before."""
    samples: dict[int, list[float]] = {}
    with path.open() as file:
        for row in csv.DictReader(file):
            samples.setdefault(int(float(row["t_s"])) // STEP_S, []).append(float(row["value"] or 0))
    series = [0.0]
    for step in range(max(samples) + 1):
        series.append(statistics.fmean(samples[step]) if step in samples else series[-1])
    return series[1:]


def read_tenants(path: pathlib.Path) -> list[Series]:
    with path.open() as file:
        rows = [(row["client"], int(row["t_s"]) // STEP_S, float(row["requests"])) for row in csv.DictReader(file)]
    steps = max(step for _, step, _ in rows) + 2
    tenants: dict[str, Series] = {}
    for client, step, requests in rows:
        tenants.setdefault(client, [0.0] * steps)[step:step + 2] = [requests / 2] * 2
    return list(tenants.values())


def total_errors(group: list[Series], window: int, part: float) -> tuple[float, float]:
    """The median error in percent of a window's total, after this part of it: of the blend, and of a straight line."""
    blend, straight = [], []
    for series in group:
        for start in range(0, len(series) - 2 * window + 1, window):
            previous, total = sum(series[start:start + window]), sum(series[start + window:start + 2 * window])
            used = sum(series[start + window:start + window + round(part * window)])
            if total > 0:
                pace = used + (1 - part) * previous if previous > 0 else used / part
                blend.append(abs(used + (1 - part) * pace - total) / total)
                straight.append(abs(used / part - total) / total)
    return 100 * statistics.median(blend), 100 * statistics.median(straight)


def usual_rise(load: Series, now: int) -> float:
    days = [then for then in range(now - DAY, now - 8 * DAY, -DAY) if then >= 0]
    return load[now] + statistics.median(max(load[then:then + AHEAD + 1]) - load[then] for then in days)


def straight_line(load: Series, now: int) -> float:
    """As `predict_linear(...[1h], 3 * 3600)`."""
    slope, intercept = statistics.linear_regression(range(-HOUR, 1), load[now - HOUR:now + 1])
    return intercept + slope * AHEAD


def warning_scores(group: list[Series], forecast: Forecast) -> tuple[float, float]:
    """In percent: the warned time in which the limit was reached within three hours, and the events that were warned of.

    An event is a load that reaches the limit after three hours below it."""
    right: list[bool] = []
    warned_of: list[bool] = []
    for series in group:
        load = [statistics.fmean(series[max(0, now + 1 - SMOOTHED):now + 1]) for now in range(len(series))]
        steps = range(DAY, len(load) - AHEAD)
        expected = {now: forecast(load, now) for now in steps}
        for limit in (statistics.quantiles(load, n=100)[percentile - 1] for percentile in PERCENTILES):
            runs = itertools.accumulate((load[now] < limit <= expected[now] for now in steps),
                                        lambda run, holds: (run + 1) * holds, initial=0)
            firing = {now for now, run in enumerate(runs, DAY - 1) if run >= PENDING}
            right += [max(load[now:now + AHEAD + 1]) >= limit for now in firing]
            warned_of += [not firing.isdisjoint(range(now - AHEAD, now))
                          for now in steps if load[now] >= limit > max(load[now - AHEAD:now])]
    return 100 * statistics.fmean(right), 100 * statistics.fmean(warned_of)


def row_31(_: argparse.Namespace) -> list[Line]:
    if "BRIGADE_TRACES" not in os.environ:
        raise NotHere("BRIGADE_TRACES is not set")
    folder = pathlib.Path(os.environ["BRIGADE_TRACES"])
    groups = {name: [read_series(path) for path in sorted(folder.glob(f"series/{files}.csv"))]
              for name, files in (("production", "ms-*"), ("Wikipedia", "wikipedia-*"), ("World Cup", "worldcup98-*"))}
    windows = [("LLM tenants, a day", read_tenants(folder / "tenants/servegen-m-small-client-rates-10min.csv"), DAY),
               *((f"{name}, a day", group, DAY) for name, group in groups.items()),
               ("Wikipedia, 30 days", groups["Wikipedia"], 30 * DAY)]
    lines = [told(ROW, f"error of the total after {part:.0%}: {name}", *total_errors(group, window, part), "%", None)
             for name, group, window in windows for part in (0.1, 0.25, 0.5)]
    for name, group in groups.items():
        scores = zip(("warnings that are right", "events that are warned of"), warning_scores(group, usual_rise),
                     warning_scores(group, straight_line), strict=True)
        lines += [told(ROW, f"{what}: {name}", ours, theirs, "%", None) for what, ours, theirs in scores]
    return lines
