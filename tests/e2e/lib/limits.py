"""Kinds of limits, for the programs beside this file."""

import dataclasses

UNITS = {"s": 1, "m": 60, "h": 3600, "d": 86_400}


@dataclasses.dataclass(frozen=True)
class Kind:
    name: str
    amount: int  # tokens per period; 0: the limit is blocked
    period: str
    burst: int
    keyed: bool = False
    strict: bool = False
    charge: bool = False  # may be in debt
    throttle: bool = False  # CL.THROTTLE: nothing is declared

    @property
    def by_key(self):
        return self.throttle or self.keyed

    @property
    def seconds(self):
        number = self.period.rstrip("smhd")
        return int(number or 1) * UNITS[self.period[-1]]

    def time_for(self, tokens):
        return tokens * self.seconds / self.amount

    def yaml(self, name):
        rate = f"{self.amount}/{self.period}" if self.amount else "0"
        more = ", per: key" * self.keyed + ", mode: strict" * self.strict + ", overdraft: charge" * self.charge
        return f"  - {{name: {name}, rate: {rate}, burst: {self.burst}{more}}}\n"
