"""Middleware for Flask. `client` is a Client; `key` is given the request and says who is limited, for a limit with
`per: key`. It may be async.

    RateLimit(app, client=client, limit="web", key=lambda request: address_key(request.remote_addr))
"""

from ._base import RequestError
from ._http import HttpLimit, refusal
from ._keys import is_pending, wait_for
from ._outcomes import outcome_of_error
from ._wsgi import CALLS, EndsCalls


class RateLimit(HttpLimit):
    def __init__(self, app, client, limit, key=None):
        super().__init__(client, limit, key)
        app.before_request(self._before_request)
        if hasattr(app, "record"):  # a blueprint
            app.record(lambda state: _end_calls_of(state.app))
        else:
            _end_calls_of(app)

    def _before_request(self):
        from flask import request
        key = self.key_of(request)
        key = self._sent_key(wait_for(key) if is_pending(key) else key)
        try:
            decision = self.client.acquire(self.limit, key)
        except RequestError as error:
            decision = self.undecided(error)
        if call := self._call_of(decision):
            if CALLS in request.environ:
                request.environ[CALLS].append(call)
            else:  # dispatched without WSGI, as in a test_request_context()
                call.outcome = "ignore"
                call.end()
        return refusal(decision)


def _end_calls_of(app):
    if "brigade" not in app.extensions:
        app.wsgi_app = app.extensions["brigade"] = EndsCalls(app.wsgi_app)
        app.teardown_request(_note_error)


def _note_error(error):
    """Flask answers every exception with 500, also a timeout."""
    from flask import request
    if error is not None:
        for call in request.environ.get(CALLS, ()):
            call.outcome = outcome_of_error(error, outgoing=False)
