"""Middleware for Flask. `client` is a Client; `key` is given the request and says who is limited, for a limit with
`per: key`. It may be async.

    RateLimit(app, client=client, limit="web", key=lambda request: address_key(request.remote_addr))
"""

from ._exemptions import CORS_BODY_MAX, is_preflight
from ._http import HttpLimit
from ._outcomes import outcome_of_error
from ._wsgi import CALLS, EndsCalls


class RateLimit(HttpLimit):
    __doc__ = HttpLimit.__doc__

    def __init__(self, app, client, limit=None, key=None, **options):
        super().__init__(client, limit, key, **options)
        app.before_request(self._before_request)
        if hasattr(app, "record"):  # a blueprint
            app.record(lambda state: _end_calls_of(state.app))
        else:
            _end_calls_of(app)

    def _before_request(self):
        from flask import after_this_request, request
        if is_preflight(request) and getattr(request.url_rule, "provide_automatic_options", False):
            return None  # Flask answers it without a view
        verdict = self._judge(request._get_current_object(), request.path)  # `used` gets it after the request's context
        if verdict.status:
            return verdict.body, verdict.status, {**verdict.headers, "Content-Type": verdict.content_type}
        for call in verdict.calls:
            if CALLS in request.environ:
                request.environ[CALLS].append(call)
            else:  # dispatched without WSGI, as in a test_request_context()
                call.outcome = "ignore"
                call.end()

        @after_this_request
        def add_headers(response):
            response.headers.extend(verdict.headers)
            if verdict.note_answer:
                has_body = response.is_streamed or len(response.get_data()) > CORS_BODY_MAX
                # Flask-CORS adds its headers after this function.
                response.call_on_close(lambda: verdict.note_answer(response.status_code, response.headers, has_body))
                response.call_on_close(getattr(response.response, "close", lambda: None))
                response.direct_passthrough = False
                response.set_data(b"")
            return response

        return None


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
