"""Middleware for Flask. `client` is a Client; `key` is given the request and says who is limited, for a limit with
`per: key`. It may be async.

    RateLimit(app, client=client, limit="web", key=lambda request: address_key(request.remote_addr))

    @app.get("/export")
    @login_required
    @RouteLimit(client, "export", lambda request: current_user.id)
"""

import asyncio
import functools
import json
import traceback
from collections.abc import Iterator
from typing import Any

from ._arrivals import UNMATCHED, wsgi_addresses, wsgi_wait
from ._calls import end_calls, report_first_byte
from ._exemptions import is_preflight
from ._flask_gates import expect_requests, serve_gated
from ._http import HttpLimit, Verdict
from ._limit_headers import put_sets, without_sets
from ._outcomes import BUSY, outcome_of_error
from ._route_limits import Reserving, note_verdict, require_view
from ._uploads import discard_upload
from ._wsgi import CALLS, Body, EndsCalls
from ._wsgi_sockets import MOVED, close_socket, offer_to_sock

WAITING = "brigade.waiting"  # in the environ of a preflight: what counts it if it reaches a view


class RateLimit(HttpLimit):
    __doc__ = HttpLimit.__doc__

    def __init__(self, app, client, limit=None, key=None, **options):
        super().__init__(client, limit, key, **options)
        app.before_request(self._before_request)
        expect_requests(self, app)
        if hasattr(app, "record"):  # a blueprint
            app.record(lambda state: _attach(state.app))
        else:
            _attach(app)

    def _wait_of(self, request):
        return wsgi_wait(request.environ)

    def _addresses_of(self, request):
        return wsgi_addresses(request.environ)

    def _route_of(self, request):
        return f"{request.method} {request.url_rule.rule}" if request.url_rule else UNMATCHED

    def _page_of(self, request, value, default):
        from flask import jsonify, make_response
        if not (callable(value) or isinstance(value, (tuple, bytearray, Iterator))):  # a response is callable
            try:
                json.dumps(value)
            except TypeError:
                return jsonify(value)
            return value  # as every middleware writes it
        page = make_response(value)
        page.direct_passthrough = False  # that of a file
        page.make_sequence()  # a stream that fails must do so here
        return page

    def _page_for_error(self, request, error):
        from flask import current_app, make_response
        return make_response(current_app.handle_user_exception(error))

    def _before_request(self):
        from flask import request
        if not is_preflight(request):
            return self._guard()
        request.environ.setdefault(WAITING, []).append(self._guard)
        return None

    def _guard(self):
        from flask import after_this_request, request
        verdict = self._judge(request._get_current_object(), request.path)  # `used` gets it after the request's context
        note_verdict(request.environ, verdict, beside_route=self._is_beside_route)
        if verdict.headers.get("Brigade-Reason") == BUSY:
            after_this_request(_discarding_upload)
        if verdict.status:
            return _refusal_of(verdict)
        for call in verdict.calls:
            call._is_socket = getattr(request.url_rule, "websocket", False)
            if CALLS in request.environ:
                request.environ[CALLS].append(call)
            else:  # dispatched without WSGI, as in a test_request_context()
                call.outcome = "ignore"
                call.end()

        @after_this_request
        def add_headers(response):
            response.headers.extend(without_sets(verdict.headers))
            put_sets(response.headers, verdict)
            return response

        return None


class RouteLimit(RateLimit):
    """A decorator for a view, with the arguments of RateLimit. Put it below the route and the authentication."""

    _is_beside_route = True

    def __init__(self, client, limit=None, key=None, **options):
        HttpLimit.__init__(self, client, limit, key, **options)
        Reserving.is_on = True

    def __call__(self, view):
        from flask import current_app, request
        require_view(view, "use RateLimit(blueprint, ...) for a blueprint or an application, and `decorators` in a class")

        @functools.wraps(view)
        def limited(*args, **kwargs):
            def respond():
                if limited not in request.environ.get(MOVED, ()) and (refusal := self._guard()):
                    if close_socket(args):
                        return None
                    raise _refusing(*refusal)
                is_awaited = asyncio._get_running_loop() is not None  # by an async decorator above
                return (view if is_awaited else current_app.ensure_sync(view))(*args, **kwargs)

            return respond() if CALLS in request.environ else self._ending_calls(respond)

        offer_to_sock(limited, self)
        return limited

    def _ending_calls(self, respond):
        """In an application without RateLimit, which would do that. The view's value is no response yet."""
        from flask import after_this_request, request
        calls = request.environ[CALLS] = []
        failure = None

        def end(response):
            for call in calls:
                call.status = response.status_code
            if calls and not failure and response.is_streamed and request.method != "HEAD" and response.status_code not in (204, 304):
                report_first_byte(calls)
                if self._serverless:  # its last byte must not complete it
                    del response.headers["Content-Length"]
                response.response = Body(response.response, calls.copy())
                calls.clear()
            end_calls(calls, failure)
            return response

        def close(close_request=request.close):
            """Flask makes no response for an exception that it propagates."""
            end_calls(calls, failure or RuntimeError())
            close_request()

        request.close = close
        try:
            return respond()
        except BaseException as error:
            failure = error
            raise
        finally:
            after_this_request(end)


def _refusal_of(verdict: Verdict) -> tuple[bytes, int, Any]:
    """Its body, status and headers."""
    if (page := verdict.own_response()) is None:
        return verdict.body, verdict.status, {**verdict.headers, "Content-Type": verdict.content_type}
    with page:
        return page.get_data(), page.status_code, page.headers


def _refusing(body, status, headers):
    """An exception, because a decorator above would take a response for the view's value. Whatever catches it, the visitor is refused."""
    from flask import after_this_request, make_response
    from werkzeug.exceptions import HTTPException
    refusal = make_response(body, status, headers)
    for frame, _ in traceback.walk_stack(None):  # @cross_origin adds its headers only to what is returned
        if frame.f_globals.get("__name__") == "flask_cors.decorator" and "options" in frame.f_locals:
            frame.f_globals["set_cors_headers"](refusal, frame.f_locals["options"])

    @after_this_request
    def restore(response):
        return _replaced(response, body, status, refusal.headers)

    error = HTTPException(response=refusal)  # without a code, it passes the application's error handlers
    error.__reduce_ex__ = lambda _: (type(None), ())  # Flask-Caching pickles it for other visitors, and takes None for a miss
    return error


def _answering(gated, response):
    from flask import request
    if not gated.answer(response.status_code):
        return response
    verdict = gated.refusal(request._get_current_object())
    return _discarding_upload(_replaced(response, *_refusal_of(verdict)))


def _replaced(response, body, status, headers):
    response.status_code, response.direct_passthrough = status, False
    response.set_data(body)
    response.headers.remove("Content-Encoding")
    response.headers.update(headers)
    return response


def _discarding_upload(response):
    from flask import request
    environ = request.environ
    response.call_on_close(lambda: discard_upload(environ))
    return response


def _attach(app):
    if "brigade" not in app.extensions:
        serve_gated(app, _answering)
        app.wsgi_app = app.extensions["brigade"] = EndsCalls(app.wsgi_app)
        app.dispatch_request = _guarding_views(app, app.dispatch_request)
        app.teardown_request(_note_end)


def _guarding_views(app, dispatch):
    """Flask dispatches after all before_request functions, of which a later one may answer preflights."""
    from flask import request

    def guard_and_dispatch(*context):
        guards = request.environ.pop(WAITING, ())
        if guards and not _is_answered_without_handler(app, request.url_rule):
            if request.url_rule and _flask_cors_approves(app, request):
                return "", 204  # Flask-CORS adds all that a browser needs
            for guard in guards:
                if refusal := guard():
                    return refusal
        return dispatch(*context)

    return guard_and_dispatch


def _is_answered_without_handler(app, rule):
    """By Flask, by a view that serves nothing else, or by a decorator that has taken OPTIONS over, as @cross_origin does."""
    if rule is None:  # an error handler may serve it
        return False
    view = app.view_functions.get(rule.endpoint)
    is_taken_over = getattr(view, "provide_automatic_options", None) is False and "OPTIONS" in getattr(view, "required_methods", ())
    if getattr(rule, "provide_automatic_options", False) or is_taken_over:
        return True
    return rule.methods == {"OPTIONS"} and all(one.methods == {"OPTIONS"} for one in app.url_map.iter_rules()
                                               if app.view_functions.get(one.endpoint) == view)


def _flask_cors_approves(app, request):
    """It may leave this path or origin to the view."""
    return any("Access-Control-Allow-Origin" in function(app.response_class()).headers
               for name in (None, *request.blueprints) for function in app.after_request_funcs.get(name, ())
               if str(getattr(function, "__module__", "")).startswith("flask_cors."))


def _note_end(error):
    """Flask answers every exception with 500, also a timeout."""
    from flask import request
    if error is not None:
        for call in request.environ.get(CALLS, ()):
            call.outcome = outcome_of_error(error, outgoing=False)
