"""The customers of tests/e2e/audit and their calls, and what their bills must say. No I/O.

Times are in seconds after the month's end. A route lists its limits: NAME takes 1, NAME-fixed takes the call's cost, and
NAME-reserved reserves it.
"""

import dataclasses
import json
import math

BEGINS, ENDS = -8, 6  # the traffic
CUSTOMERS, CALLS_EACH, ACTIVE_FOR = 48, 12, 3
CLOCK_ERROR = 1  # between the driver and an owner
ROUTES = (("/calls-fixed", "/calls-reserved"),
          ("/pace/calls-fixed", "/pace/calls-reserved"),
          ("/pace/calls-reserved/busy", "/plain-fixed/calls-fixed"),
          ("/team-fixed/calls-reserved", "/pace/team-reserved/calls-fixed"),
          ("/plain-reserved", "/pace/plain-fixed", "/pace/plain-reserved"))
QUOTAS, STRICT = ("calls", "team", "plain"), ("calls", "team")
# Only `large` is large enough for an allowance. `team` has it for every key, and charges no use above an estimate.
PLANS = {"metered": {"burst": 1500, "overage": 1_000_000}, "capped": {"burst": 1500, "overage": 1000},
         "large": {"burst": 200_000, "overage": 0}}


@dataclasses.dataclass
class Call:
    route: str
    query: dict  # for the shop
    due: float
    leaves_after: float | None  # the visitor hangs up
    sent: float = math.inf
    status: int | None = None
    decided: bool = False  # the visitor has seen a RateLimit header
    served: float | None = None  # this and `told` are the shop's ledger
    told: int | None = None

    def owes(self, limit):
        """A cost that the handler has not told is nothing after a 500, and a reserved one also after a 4xx. Otherwise it is the estimate."""
        if self.served is None or f"/{limit}-" not in self.route:
            return 0
        untold = 0 if has_failed(self.query) else self.query["cost"]
        if f"/{limit}-fixed" in self.route:
            return untold
        return self.told if self.told is not None else 0 if self.query["end"] == "reject" else untold

    def renewed_costs(self, limit):
        """What a stream may have cost at a renewal in February. Only a slot's short hold gets it renewed so soon."""
        words, each = self.query["words"], self.query.get("used", 0)
        if f"/{limit}-reserved/busy" not in self.route or self.served + words * self.query["ms"] / 1000 < -CLOCK_ERROR:
            return set()
        return {each * count for count in range(1, words) if each * count < self.owes(limit)}


@dataclasses.dataclass
class Customer:
    key: str
    plan: str
    credit: int  # in `calls` and in `plain`
    credit_lasts: bool
    calls: list


def has_failed(query):
    """Whether the response is a 500. A stream throws after its 200."""
    return query["end"] == "throw" and not query["words"]


def draw_call(rng, key, number, route, due):
    words, end = rng.choice((0, 0, 3, 6)), rng.choice(("ok", "ok", "ok", "ok", "throw", "reject"))
    query = {"call": f"{key}.{number}", "key": key, "cost": rng.randrange(200, 900), "ms": rng.choice((0, 20, 100, 300)),
             "words": 0 if end == "reject" else words, "end": end}
    if end != "reject" and rng.random() < 0.9:
        query["used"] = rng.choice((0, *rng.sample(range(1, 1100), 9))) // max(words, 1)
    leaves = rng.random() < 0.2 and not has_failed(query)  # a framework may cancel the handler before it throws
    return Call(route, query, due, rng.choice((0.002, 0.05, 0.2, 0.5)) if leaves else None)


def draw_customers(rng):
    customers = []
    for number in range(CUSTOMERS):
        key, first, routes = f"customer{number}", rng.uniform(BEGINS, ENDS - ACTIVE_FOR), ROUTES[number % len(ROUTES)]
        times = sorted(first + rng.uniform(0, ACTIVE_FOR) for _ in range(CALLS_EACH))
        calls = [draw_call(rng, key, i, rng.choice(routes), due) for i, due in enumerate(times)]
        customers.append(Customer(key, rng.choice(("metered", *PLANS)), rng.choice((0, 700, 2500)), rng.random() < 0.7, calls))
    return customers


def limits_file(customers):
    quota = {"per": "key", "window": "month", "burst": PLANS["large"]["burst"]}
    paid = {**quota, "overdraft": "charge", "plans": PLANS, "keys": {one.key: one.plan for one in customers}}
    return json.dumps({"limits": [
        {"name": "calls", "mode": "strict", **paid}, {"name": "plain", "mode": "shared", **paid},
        {"name": "team", "mode": "strict", **quota},
        {"name": "pace", "per": "key", "rate": "4/s", "burst": 4}, {"name": "busy", "per": "key", "in_flight": 3, "hold": "3s"}]})


def january_totals(calls, limit, transit):
    """What January's bill may be. A call belongs wholly to one month, and may choose only at the edge.
    But what a stream costs after a renewal in February belongs to February.

    A decided call was charged between its sending and its handler's start. An undecided one may be dated later by `transit`,
    the time that its first attempt or its report was under way. That a report is sent late must not move it.
    """
    totals = {0}
    for call in calls:
        if (owed := call.owes(limit)) and call.sent < CLOCK_ERROR:
            is_sure = call.served + (0 if call.decided else transit) < -CLOCK_ERROR
            parts = {owed} | call.renewed_costs(limit) | (set() if is_sure else {0})
            totals = {total + part for total in totals for part in parts}
    return totals


def judge_use(customer, limit, january, february, transit):
    owed, totals = sum(call.owes(limit) for call in customer.calls), january_totals(customer.calls, limit, transit)
    used, error = (january[name] + february[name] for name in ("used", "error"))
    if limit in STRICT:
        if used != owed:
            yield f"billed {used}, but the ledger has {owed} ({used - owed:+})"
        elif january["used"] not in totals:
            yield f"January must have one of {sorted(totals)}"
        # Of two strict limits, each is a part that the asked node must close. A crash can prevent that.
        if error and not any("team" in call.route for call in customer.calls):
            yield "every call has ended, but the bill is not exact"
        return
    if used - error > owed:
        yield f"billed {used}, but the ledger has {owed} ({used - owed:+}), which the error does not cover"
    elif january["used"] - january["error"] > max(totals) or february["used"] - february["error"] > owed - min(totals):
        yield f"a month is billed too much: January has {min(totals)} to {max(totals)} of the ledger's {owed}"
    # A key is not listed if a crash has lost all of its use, which its allowance bounds.
    unlisted = sum(PLANS[customer.plan]["burst"] // 200 for month in (january, february) if not any(month.values()))
    if used + error + unlisted < (least := sum(min(call.owes(limit), call.query["cost"]) for call in customer.calls if call.decided)):
        yield f"billed {used}, but the decided calls alone took {least}"


def judge_money(customer, january, february, credit_left):
    """Credit and overage follow from each month's use. Either month may get lasting credit that both need."""
    quota, overage = PLANS[customer.plan].values()
    if customer.plan == "capped" and (january["error"] or february["error"]):
        return  # what a crash withholds lowers the cap
    beyond = [max(0, month["used"] - quota) for month in (january, february)]
    if beyond[0] > january["credit_used"] + overage and february["used"]:
        return  # January's debt lowers February's quota
    credit = min(customer.credit, sum(beyond) if customer.credit_lasts else beyond[0])
    if january["credit_used"] + february["credit_used"] != credit or (february["credit_used"] and not customer.credit_lasts):
        yield f"the totals use {credit} credit"
    elif credit_left != (left := customer.credit - credit if customer.credit_lasts else 0):
        yield f"{credit_left} credit is left, not {left}"
    for name, month, over in zip(("January", "February"), (january, february), beyond, strict=True):
        if month["overage"] != (wanted := min(overage, over - month["credit_used"])):
            yield f"{name}'s totals give an overage of {wanted}"
