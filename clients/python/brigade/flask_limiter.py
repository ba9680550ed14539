"""flask-limiter, and whatever else uses the package `limits`, with Brigade behind it: import this module, then say
`storage_uri="brigade://10.0.0.1:7421,10.0.0.2:7421"` and `strategy="brigade"`. Each "5 per minute" is one bucket in the whole
cluster; nothing has to be declared. The storage option `declared={"5 per minute": "login"}` counts a rate in a declared limit
instead, such as a sliding window.
"""

import logging
import math
import re
import time
import urllib.parse
import weakref

from limits.storage import Storage
from limits.strategies import STRATEGIES, RateLimiter
from limits.util import WindowStats, parse

from . import _fallback
from ._base import Decision, RequestError, forbids_key
from ._keys import is_pending, key_text, wait_for
from ._quota import Quota
from .client import Client

CLIENT_OPTIONS = ("timeout_ms", "undecided", "token", "tls", "fallback", "fallback_tls")
TIMEOUT_MS = 3000  # outlasts an election, which would otherwise be an error


class BrigadeStorage(Storage):
    """Keeps no counters: only BrigadeStrategy can use it. `options` are the client's. Without `undecided`, no decision is a ConnectionError."""
    STORAGE_SCHEME = ["brigade"]

    def __init__(self, uri, wrap_exceptions=False, declared=None, **options):
        super().__init__(uri, wrap_exceptions=wrap_exceptions)
        self._warned = set()
        self._declared = {_terms(parse(rate)): limit for rate, limit in (declared or {}).items()}
        for name in options.keys() - CLIENT_OPTIONS:
            self._warn(f"the storage option {name} has no effect; Brigade's options are {', '.join(CLIENT_OPTIONS)}")
            del options[name]
        self._raises = "undecided" not in options
        options = {"timeout_ms": TIMEOUT_MS, "undecided": "refuse", **options}
        listed = uri.partition("://")[2]
        login, _, nodes = ("", "", listed) if re.search(r"(?i)(^|,)\s*rediss?://", listed) else listed.rpartition("@")
        if login:  # as in redis://:password@host
            options.setdefault("token", urllib.parse.unquote(login.rpartition(":")[2]))
        self.client = Client(nodes, **options)
        if self._raises:
            self.client._refused_as = "errors of the storage"

    @property
    def base_exceptions(self):
        return OSError

    def check(self):
        try:
            return self.client.throttle("check", 0, 1, 1, 0).decided
        except RequestError as error:
            return forbids_key(error)  # a node has answered, and knows the token

    def _warn(self, message):
        if message not in self._warned:
            self._warned.add(message)
            logging.getLogger("brigade").warning("brigade: WARNING: %s", message)

    def _impossible(self, message):
        self._warn(message)  # Flask-Limiter may swallow the exception, and its own logger prints nothing by default
        raise NotImplementedError(message)

    def _no_counters(self, *_, **__):
        self._impossible('Brigade keeps no counters: use strategy="brigade"')

    def _no_count(self, *_, **__):
        if not _fallback.swallows_errors(self):
            self._no_counters()
        self._warn('requests are refused because Brigade keeps no counters: use strategy="brigade"')
        return math.inf

    def _no_reset(self, *_, **__):
        self._impossible("reset() and clear() are not possible: a bucket only refills with time")

    incr = get = _no_count
    get_expiry = _no_counters
    reset = clear = _no_reset


class BrigadeStrategy(RateLimiter):
    """On any other storage, such as that of Flask-Limiter's in-memory fallback, it is the library's fixed window."""

    def __init__(self, storage):
        super().__init__(storage)
        self._counters = None if isinstance(storage, BrigadeStorage) else STRATEGIES["fixed-window"](storage)

    def hit(self, item, *identifiers, cost=1):
        return self._admits("hit", item, identifiers, cost)

    def test(self, item, *identifiers, cost=1):
        return self._admits("test", item, identifiers, cost)

    def get_window_stats(self, item, *identifiers):
        """When all of it is there again; of a limit that is used up, when the next request passes: that is told as
        Retry-After."""
        identifiers = _texts(identifiers)
        if self._counters:
            return self._counters.get_window_stats(item, *identifiers)
        if item.amount < 1:
            return WindowStats(time.time() + item.get_expiry(), 0)
        quota = Quota(item.amount, item.get_expiry())
        decision = self._throttle(item, identifiers, 0)
        if not decision.decided and (fallback := self._fallback("get_window_stats", item)):
            return fallback.get_window_stats(item, *identifiers)
        left = max(0, decision.reset_after_ms) / 1000
        if decision.decided and _terms(item) in self.storage._declared:
            left = decision.retry_after_ms / 1000 if decision.retry_after_ms >= 0 else item.get_expiry()
        elif decision.decided and decision.remaining < 1:
            left -= quota.seconds_for(quota.tokens - 1)
        return WindowStats(time.time() + max(0, left), min(decision.remaining * quota.unit, item.amount))

    def _admits(self, method, item, identifiers, cost):
        try:
            identifiers = _texts(identifiers)
        except TypeError as error:
            if not _fallback.swallows_errors(self.storage):
                raise
            self.storage._warn(f"requests are refused: {error}")
            return False
        cost = float(cost) if isinstance(cost, str) else cost
        if not 0 <= cost <= item.amount:  # a cost function may pass on any number that a visitor has sent
            return False
        if self._counters:
            return getattr(self._counters, method)(item, *identifiers, cost=cost)
        if item.amount < 1 or (cost == 0 and _terms(item) in self.storage._declared):
            return True  # it costs nothing
        if cost != int(cost):
            self.storage._warn("a cost that is not a whole number is rounded up")
        quota = Quota(item.amount, item.get_expiry())
        quantity = quota.quantity(cost)
        decision = self._throttle(item, identifiers, quantity if method == "hit" else 0)
        if not decision.decided and (fallback := self._fallback(method, item)):
            return getattr(fallback, method)(item, *identifiers, cost=cost)
        return decision.remaining >= quantity if method == "test" and decision.decided else decision.admitted

    def _throttle(self, item, identifiers, quantity):
        client, key, quota = self.storage.client, item.key_for(*identifiers), Quota(item.amount, item.get_expiry())
        limit = self.storage._declared.get(_terms(item))
        try:
            if limit:
                return client.acquire(limit, key, cost=quantity) if quantity else client.peek(limit, key)
            return client.throttle(key, quota.tokens - 1, quota.count, quota.period, quantity)
        except RequestError as error:
            if not forbids_key(error):
                if limit:
                    self.storage._warn(f"the limit {limit}, which `declared` names: {error}")
                raise
            self.storage._warn("requests are refused because their keys are not among the `keys` of this token's user")
            return Decision(decided=True, admitted=False)

    def _fallback(self, method, item):
        """No node has decided: the strategy to ask instead, or None to go by the client's `undecided`."""
        extension = _fallback.extension_with_fallback(self.storage)
        if extension and not _fallback.starts_over_on_error(extension, method, item):
            return _fallback.start_fallback(extension)
        if not extension and not self.storage._raises:
            return None
        error = ConnectionError("no Brigade node decided")
        if self.storage.wrap_exceptions:
            from limits.errors import StorageError
            raise StorageError(error) from error
        raise error


# Flask-Limiter passes the result of an async key_func on as it is, and more than once for one request.
_awaited = weakref.WeakKeyDictionary()


def _terms(item):
    return item.amount, item.get_expiry()


def _texts(identifiers):
    return [key_text(_result(one) if is_pending(one) else one) for one in identifiers]


def _result(pending):
    if pending not in _awaited:
        _awaited[pending] = wait_for(pending)
    return _awaited[pending]


STRATEGIES["brigade"] = BrigadeStrategy
