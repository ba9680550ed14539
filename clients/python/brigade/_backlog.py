"""What the nodes must still be told: the final cost of undecided calls, and settlements that failed. Does no I/O."""

import collections
import dataclasses
import math
import os
import typing
from collections.abc import Mapping, Sequence

from ._arrivals import Arrival
from ._costs import cost_word
from ._limits import Limits
from ._requests import Part, Silence
from ._resp import UNFINISHED, Failure

KEPT = 600.0  # seconds after which a bill is final
HELD = 540.0  # seconds after which a call that nobody has ended counts at its estimate
RENAMED = HELD / 2  # seconds after which a renewal makes a running call a new one, so that its report is not too late
AWAITED = 2.0  # seconds for which a report waits for the late answer, which may make it needless
CLAIMED = 1.0  # seconds in which the caller may hold a call that was just let in, or take it back
REPEATED = 1.0  # seconds after which a command that failed is sent again
NO_QUOTA = 1.0  # seconds for which the answer `no_quota` stands for later calls, too
WAITS_MAX = 3  # responses of a serverless function that one job may hold up
BYTES_MAX = 32 << 20
JOB_BYTES = 512  # besides a key, an id or a reservation
UNSENT = Failure("UNAVAILABLE")


class Attempt:
    """An acquire as it is sent to one node. Its random name is its CALL, and its SLOT if `names_slot`."""

    def __init__(self, parts: Sequence[Part], sent: float, *, names_slot: bool = False) -> None:
        self.parts, self.sent, self.names_slot = parts, sent, names_slot
        self.name = os.urandom(12).hex()
        self.answer: typing.Any = None  # None: it may still come
        self.arrival: Arrival | None = None  # what it tells a ceiling
        self.calls: list[_Call] = []  # one for each part, once nobody waits for the answer
        self.taken: Mapping[int, object] = {}  # what the parts with these indexes have taken from local rates

    @classmethod
    def unsent(cls, parts: Sequence[Part], now: float) -> Attempt:
        attempt = cls(parts, now)
        attempt.answer = UNSENT
        return attempt


def has_ended(code: str, text: str) -> bool:
    """Whether this error says that there is nothing to settle."""
    return code in ("CONFLICT", "GONE") or "no such reservation" in text


@dataclasses.dataclass(eq=False)
class Job:
    """A settlement."""
    since: float
    command: list[object]
    size: int = JOB_BYTES
    is_guess: bool = False  # there may be nothing to settle
    limit: object = None  # of a call
    name: str = dataclasses.field(default_factory=lambda: os.urandom(12).hex())
    due: float = 0.0  # infinite while it is under way
    copies: int = 0  # that may have arrived
    rejected_by: object = None  # a node that may be out of date
    is_repeat: bool = False  # an earlier copy may have settled it
    waits: int = 0  # responses that it has held up

    def words(self, _now: float) -> list[object]:
        """Empty if there is nothing to tell."""
        return self.command

    def expects_effect(self) -> bool:
        """Whether a cost is lost if the node has nothing to settle."""
        return not self.is_repeat and self.copies <= 1


class _Call(Job):
    """One limit's part of an attempt."""

    def __init__(self, attempt: Attempt, index: int, now: float, *, served: bool) -> None:
        self._attempt, self._index, self._served = attempt, index, served
        self._part = part = attempt.parts[index]
        super().__init__(attempt.sent, [], JOB_BYTES + len(part.key) + len(part.id), False, part.limit, f"{attempt.name}/{index}")
        self._awaited_until = now + AWAITED
        self.claimed_until = now + CLAIMED if served else 0.0  # 0: it has ended
        self.is_held = served and (part.reserve or part.refundable)
        self.is_refundable = part.refundable  # until its response begins
        self.taken = attempt.taken.get(index)
        self.cost = part.cost if served else 0
        self.outcome = "ignore"

    def expects_effect(self) -> bool:
        return self._served and bool(self.reservation()) and super().expects_effect()

    def successor(self, now: float) -> _Call:
        """A call that no node has got takes over the name and the cost, and this one ends at no cost."""
        fresh = _Call(Attempt.unsent([self._part], now), 0, now, served=True)
        fresh.name, fresh.cost, fresh.taken, fresh.is_refundable, fresh.is_held = self.name, self.cost, self.taken, self.is_refundable, True
        self.name, self.cost, self.is_held, self.claimed_until = f"{self._attempt.name}-{self._index}", 0, False, 0.0
        return fresh

    def unanswered(self) -> Attempt | None:
        return self._attempt if self._attempt.answer is None else None

    def reservation(self) -> object:
        answer = self._attempt.answer
        if not (isinstance(answer, list) and len(answer) > 4 and (answer[0] == 1 or self._part.charge)):
            return None
        return (answer[4][self._index] if isinstance(answer[4], list) else answer)[4]

    def due_after(self, now: float) -> float:
        is_open = self.is_refundable if self._part.refundable else self._part.reserve
        needs_end = is_open or self.words(now)[:1] == ["BRIGADE.SETTLE"]  # a fixed cost does not
        if self.is_held and needs_end:
            return self.since + HELD
        return self._awaited_until if self._attempt.answer is None else max(now, self.claimed_until)

    def words(self, now: float) -> list[object]:
        part, answer = self._part, self._attempt.answer
        stands = self._served and (part.reserve or self.cost != 0)  # a fixed cost can only be taken back in full
        used = part.cost if stands and not part.reserve else self.cost
        is_decided = isinstance(answer, list) and len(answer) > 4
        is_taken = is_decided and (answer[0] == 1 or part.charge)
        if (reservation := self.reservation()) and (self._served or not part.id):  # an id's may be that of a repeat, too
            return ["BRIGADE.SETTLE", reservation, cost_word(self.cost), "OUTCOME", self.outcome]
        is_uncharged = not is_taken if is_decided else isinstance(answer, Failure) and answer.code != "UNCERTAIN"
        if (is_taken and stands) or (used == 0 and (is_uncharged or part.cost == 0)):
            return []
        words = ["BRIGADE.USED", part.limit, cost_word(used), "CALL", self._attempt.name, "AGE", int(1000 * (now - self.since)),
                 "COST", cost_word(part.cost)]
        for name, value in (("KEY", part.key), ("ID", part.id)):
            words += [name, value] if value else []
        return [*words, "UNCHARGED"] if is_uncharged and not self.copies else words


class Backlog:
    """`dropped` collects why jobs were given up, for the caller to count and log."""

    def __init__(self, limits: Limits) -> None:
        self._limits = limits
        self._jobs: dict[str, Job] = {}
        self._bytes = 0
        self._no_quota: dict[object, float] = {}  # when each limit last said so
        self.dropped: list[str] = []

    def __len__(self) -> int:
        return len(self._jobs)

    def settle(self, words: list[object], now: float, *, is_repeat: bool) -> None:
        self._add(Job(now, words, JOB_BYTES + len(str(words[1])), is_repeat=is_repeat), now)

    def give_up(self, attempt: Attempt, now: float, served: bool) -> list[str]:
        """Returns the names of the calls, for hold() and end()."""
        attempt.calls = [_Call(attempt, index, now, served=served) for index in range(len(attempt.parts))]
        for call in attempt.calls:
            self._add(call, call.due_after(now))
        return [call.name for call in attempt.calls]

    def take_back(self, attempt: Attempt, index: int, now: float) -> None:
        """For a part that a strict quota has admitted without a reservation."""
        self._add(_Call(attempt, index, now, served=False), now)

    def hear(self, attempt: Attempt, answer: object, now: float) -> None:
        """Takes an answer that nobody waits for, or a Silence if it is lost."""
        attempt.answer = answer
        for part in attempt.parts if isinstance(answer, Silence) and attempt.names_slot else ():
            words = ["BRIGADE.SETTLE", "SLOT", attempt.name, part.limit, part.key]
            self._add(Job(now, words, JOB_BYTES + len(part.key), is_guess=True), now)
        for call in attempt.calls:
            if not call.copies or call.words(now)[:1] == ["BRIGADE.SETTLE"]:  # a second report would add to a plain quota's error
                self._add(call, call.due_after(now))

    def replace(self, attempt: Attempt, now: float) -> None:
        """Another attempt serves its call, and must not wait for a slot that this one holds."""
        self.give_up(attempt, now, served=False)
        if attempt.answer is None:
            self.hear(attempt, Silence(sent=True, closed=False), now)

    def hold(self, name: str, now: float) -> None:
        """The call runs until end()."""
        if isinstance(call := self._jobs.get(name), _Call) and not call.copies:
            call.is_held = True
            call.due = call.due_after(now)

    def confirm(self, name: str, now: float) -> None:
        """The response of a running call has begun, so a fixed cost can be reported."""
        if isinstance(call := self._jobs.get(name), _Call) and call.is_held:
            call.is_refundable = False
            call.due = call.due_after(now)

    def prolong(self, name: str, cost: object, now: float) -> None:
        """The call still runs. `cost`: its total so far, or None."""
        if isinstance(call := self._jobs.get(name), _Call) and call.is_held:
            call.cost = call.cost if cost is None else cost
            if now - call.since > RENAMED:
                self._remove(call)
                for one in (call.successor(now), call):
                    self._add(one, one.due_after(now))

    def end(self, name: str, cost: object, outcome: str, now: float) -> object:
        """Returns what the call has taken from a local rate, if it ends now."""
        if isinstance(call := self._jobs.get(name), _Call) and (call.is_held or (call.claimed_until and not call.copies)):
            call.is_held, call.claimed_until, call.outcome = False, 0.0, outcome
            call.cost = call.cost if cost is None else cost
            call.due = call.due_after(now)
            return call.taken
        return None

    def end_all(self, now: float) -> None:
        for name in list(self._jobs):
            self.end(name, None, "ignore", now)

    def urgent(self) -> list[Job]:
        """Those that a response should wait for: their calls have ended, and few responses have waited for them."""
        jobs = [job for job in self._jobs.values()
                if job.waits < WAITS_MAX and not (isinstance(job, _Call) and job.claimed_until and not job.copies)]
        for job in jobs:
            job.waits += 1
        return jobs

    def hurry(self, jobs: Sequence[Job], now: float, *, awaits: bool) -> bool:
        """Makes them due, and returns whether any is left. Unless it `awaits` late answers, they count as lost."""
        left = [job for job in jobs if job.name in self._jobs and self._words(job, now)]
        for job in left:
            if isinstance(job, _Call) and (attempt := job.unanswered()):
                if not awaits:
                    self.hear(attempt, Silence(sent=True, closed=False), now)
            elif job.due < math.inf:
                job.due = now
        return bool(left)

    def due(self, now: float, most: int) -> list[Job]:
        """Also forgets those that are needless or too old."""
        found: list[Job] = []
        over: list[Job] = []
        for job in self._jobs.values():
            if job.due <= now:
                (found if now - job.since < KEPT and self._words(job, now) else over).append(job)
                if len(found) == most:
                    break
        for job in over:
            self._drop(job, "no node took it in ten minutes", now)
        return found

    def take(self, jobs: Sequence[Job], now: float) -> list[tuple[Job, list[object]]]:
        """The commands to send. Each needs a call of answered()."""
        taken = [(job, words) for job in jobs if job.due <= now and (words := self._words(job, now))]
        for job, _ in taken:
            job.due = math.inf
            job.copies += 1
            if isinstance(job, _Call):
                job.is_held = False
        return taken

    def answered(self, job: Job, answer: object, now: float, node: object = None) -> bool:
        """Returns False if the job must be repeated. `node` is given if another one can overrule its rejection."""
        code = answer.code if isinstance(answer, Failure) else None
        is_doubted = node is not None and isinstance(answer, Failure) and answer.may_be_outdated and job.rejected_by in (None, node)
        if is_doubted:
            job.rejected_by = node
        if code == "UNAVAILABLE" or is_doubted:
            job.copies -= 1
        if answer == "no_quota":
            self._no_quota[job.limit] = now
        elif answer in ("counted", "uncounted"):
            self._no_quota.pop(job.limit, None)
        is_final = not (is_doubted or isinstance(answer, Silence)) and code not in UNFINISHED
        if job.due == math.inf and job.name in self._jobs:  # otherwise its late answer has come meanwhile, or it was dropped
            if not is_final:
                job.is_repeat = job.is_repeat or not is_doubted
                self._add(job, now if is_doubted else now + REPEATED)
            elif code is None or (has_ended(code, str(answer)) and not job.expects_effect()):
                self._remove(job)
            else:
                self._drop(job, str(answer), now)
        return is_final

    def drop_all(self, now: float) -> None:
        for job in list(self._jobs.values()):
            self._drop(job, "the client was closed", now)

    def _words(self, job: Job, now: float) -> list[object]:
        words = job.words(now)
        is_useless = words[:1] == ["BRIGADE.USED"] and job.since < self._no_quota.get(job.limit, -math.inf) + NO_QUOTA
        return [] if is_useless else words

    def _add(self, job: Job, due: float) -> None:
        self._remove(job)
        self._jobs[job.name], job.due = job, due
        self._bytes += job.size
        if self._bytes > BYTES_MAX:
            self._make_room(due)

    def _make_room(self, now: float) -> None:
        """Drops a tenth: first calls of limits without a quota, last of strict ones and settlements, else of the limit that has most."""
        sizes: collections.Counter[object] = collections.Counter()
        for job in self._jobs.values():
            sizes[job.limit] += job.size
        ranks = {limit: (limit not in self._no_quota, limit is None or self._limits.is_strict(limit), -size)
                 for limit, size in sizes.items()}
        for job in sorted(self._jobs.values(), key=lambda job: ranks[job.limit]):
            if self._bytes <= 0.9 * BYTES_MAX:
                return
            self._drop(job, "the backlog is full", now)

    def _drop(self, job: Job, why: str, now: float) -> None:
        self._remove(job)
        if isinstance(job, _Call):
            job.is_held = False  # end() will not find it, and its late answer may bring it back
        words = job.words(now)
        if words and not job.is_guess and not (words[0] == "BRIGADE.USED" and job.limit in self._no_quota):
            self.dropped.append(why)

    def _remove(self, job: Job) -> None:
        if self._jobs.pop(job.name, None):
            self._bytes -= job.size
