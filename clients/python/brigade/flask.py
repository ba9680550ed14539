"""Middleware for Flask. `client` is a Client; `key` is given the request and says who is limited, for a limit with
`per: key`. It may be async.

    RateLimit(app, client=client, limit="web", key=lambda request: request.remote_addr)
"""

from ._base import RequestError
from ._http import HttpLimit, refusal
from ._keys import is_pending, wait_for


class RateLimit(HttpLimit):
    def __init__(self, app, client, limit, key=None):
        super().__init__(client, limit, key)
        app.before_request(self._before_request)

    def _before_request(self):
        from flask import request
        key = self.key_of(request)
        key = self._sent_key(wait_for(key) if is_pending(key) else key)
        try:
            decision = self.client.acquire(self.limit, key)
        except RequestError as error:
            decision = self.undecided(error)
        return refusal(decision)
