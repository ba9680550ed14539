"""Makes a request known to gates before Flask opens its session or runs a hook, and turns its refusal into its 503."""

import contextvars
from collections.abc import Callable
from typing import Any

from ._gated_requests import CURRENT, GATED, GatedRequest, entered
from ._threads import gunicorn_threads

LIMITERS = "brigade.limiters"  # in an application's extensions: those that are not a blueprint's

Answering = Callable[[GatedRequest, Any], Any]  # is given the response, and returns it or the refusal


def expect_requests(limiter: Any, app: Any) -> None:
    """`app` may be a blueprint, whose requests only the router knows."""
    from flask import current_app, request
    if hasattr(app, "record"):
        app.url_value_preprocessor(lambda *_: _expect(limiter, current_app, request.environ))
    else:
        app.extensions.setdefault(LIMITERS, []).append(limiter)


def _expect(limiter: Any, app: Any, environ: dict[str, Any]) -> None:
    """Flask's contexts are hidden from the application's functions, or `current_user` would be loaded before the hooks that it relies on."""
    def ask(request: Any) -> None:
        CURRENT.set(environ[GATED])
        limiter._follow(limiter._expect(environ[GATED], request, request.path))

    if GATED in environ and environ[GATED] is CURRENT.get():
        contextvars.Context().run(ask, app.request_class(environ, populate_request=False, shallow=True))


def serve_gated(app: Any, answering: Answering) -> None:
    from flask import request
    serve, make_context, dispatch, process = app.wsgi_app, app.request_context, app.dispatch_request, app.process_response
    handle_expected, handle_unexpected = app.handle_user_exception, app.handle_exception

    def is_refused(error: Exception) -> bool:
        return GATED in request.environ and request.environ[GATED].note_error(error)

    def wsgi_app(environ: dict[str, Any], start_response: Callable[..., Any]) -> Any:
        if not GatedRequest.is_on:
            return serve(environ, start_response)
        with entered(environ, gunicorn_threads(environ)):
            return serve(environ, start_response)

    def request_context(environ: dict[str, Any]) -> Any:
        """Not before, since a WSGI middleware may give the request to another application, which cannot answer a refusal."""
        for limiter in app.extensions.get(LIMITERS, ()):
            _expect(limiter, app, environ)
        return make_context(environ)

    def dispatch_request(*context: Any) -> Any:
        if GATED in request.environ and getattr(request.url_rule, "websocket", False):  # its view writes the handshake to the socket
            request.environ[GATED].answer(101)
        return dispatch(*context)

    def process_response(*arguments: Any) -> Any:
        *context, response = arguments
        return process(*context, answering(request.environ[GATED], response) if GATED in request.environ else response)

    def handle_user_exception(*arguments: Any) -> Any:
        """The application's error handlers come first. Without one, Flask would log a gate's refusal, or propagate it."""
        is_refused(arguments[-1])
        try:
            return handle_expected(*arguments)
        except Exception as error:
            if is_refused(error):
                return "", 503
            raise

    def handle_exception(*arguments: Any) -> Any:
        """A session that is stored in the database is opened before Flask has error handlers."""
        return answering(request.environ[GATED], app.response_class(status=503)) if is_refused(arguments[-1]) else handle_unexpected(*arguments)

    app.wsgi_app, app.request_context, app.dispatch_request, app.process_response = wsgi_app, request_context, dispatch_request, process_response
    app.handle_user_exception, app.handle_exception = handle_user_exception, handle_exception
