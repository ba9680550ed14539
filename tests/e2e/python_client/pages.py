"""The sites of test_python_refusals.py. The header X-Form says how `refusal` answers, and the path which limiter refuses."""

import datetime
import functools
import os
from collections.abc import Callable, Iterator
from typing import Any

from brigade import AsyncClient, Client, Limit, _refusal_pages

_refusal_pages.SAID_AGAIN_AFTER = 0
TEXT = "Slow down"
DATED = {"error": TEXT, "until": datetime.date(2030, 1, 1)}
LIMITS = [Limit("once", lambda _: "spent"), Limit("undeclared", skip=lambda request: "x-undecided" not in request.headers)]


class QuotaError(Exception):
    """The site has a handler for it."""


def connect(kind: Any) -> Any:
    return kind(os.environ["NODES"], timeout_ms=60_000, undecided="refuse")


def throw(error: Exception) -> None:
    raise error


def options(**own: Callable[[], object]) -> dict[str, Any]:
    async def later(form: str) -> object:
        return forms[form]()

    forms = {"text": lambda: TEXT, "json": lambda: {"error": TEXT}, "dated": lambda: DATED, "bug": lambda: 1 / 0, "no-json": object,
             "returned-bug": KeyError, "async": lambda: later("text"), "async-bug": lambda: later("bug"),
             "async-raised": lambda: later("raised"), "handled": lambda: throw(QuotaError()), **own}
    return {"limits": LIMITS, "refusal": lambda request, _: forms[request.headers.get("x-form", "text")]()}


def flask_site() -> Any:
    import flask
    from brigade.flask import RateLimit, RouteLimit
    from werkzeug.exceptions import HTTPException, TooManyRequests

    def broken() -> Iterator[str]:
        yield TEXT
        raise KeyError

    app, client = flask.Flask(__name__), connect(Client)
    own = options(status=lambda: (f"<h1>{TEXT}</h1>", 402), returned=lambda: TooManyRequests(TEXT), raised=lambda: flask.abort(429, TEXT),
                  pair=lambda: (flask.jsonify(error=TEXT), 429), headed=lambda: (DATED, {"X-Own": "yes"}), stream=lambda: iter([TEXT]),
                  late_bug=broken)
    RateLimit(app, client, skip="/route", **own)
    app.get("/route")(RouteLimit(client, **own)(lambda: "hello"))
    app.register_error_handler(QuotaError, lambda _: (TEXT, 402))
    app.register_error_handler(Exception, lambda error: error if isinstance(error, HTTPException) else ("sorry", 500))
    return app


def socket_site() -> Any:
    import flask
    import flask_sock
    from brigade.flask import RouteLimit
    app, client = flask.Flask(__name__), connect(Client)
    sock = flask_sock.Sock(app)

    @app.before_request
    def find_user() -> None:
        flask.g.user = flask.request.args["user"]

    def signed_in(handler: Callable[..., None]) -> Callable[..., None]:
        @functools.wraps(handler)
        def sign_in(socket: Any) -> None:
            flask.g.member = flask.g.user
            handler(socket)

        return sign_in

    @sock.route("/chat/<room>")
    @RouteLimit(client, "bill", lambda _: flask.g.user)
    @RouteLimit(client, "once", lambda _: flask.g.user)
    def chat(socket: Any, room: str) -> None:
        socket.send(room)
        socket.receive()

    @sock.route("/members")
    @signed_in
    @RouteLimit(client, "once", lambda _: flask.g.member)
    def members(socket: Any) -> None:
        socket.send("hello")
        socket.receive()

    return app


def fastapi_site() -> Any:
    import pydantic
    from brigade.fastapi import RateLimit, RouteLimit
    from fastapi import Depends, FastAPI, HTTPException
    from fastapi.responses import FileResponse, HTMLResponse

    class Problem(pydantic.BaseModel):
        error: str = TEXT

    app, client = FastAPI(), connect(AsyncClient)
    own = options(status=lambda: HTMLResponse(TEXT, 402), returned=lambda: HTTPException(429, TEXT), model=Problem,
                  raised=lambda: throw(HTTPException(429, TEXT)), late_bug=lambda: FileResponse("missing.html"))
    app.get("/route", dependencies=[Depends(RouteLimit(client, **own))])(lambda: "hello")
    app.add_middleware(RateLimit, client=client, skip="/route", **own)
    app.add_exception_handler(QuotaError, lambda *_: HTMLResponse(TEXT, 402))
    app.add_exception_handler(Exception, lambda *_: HTMLResponse("sorry", 500))
    return app


def starlette_site() -> Any:
    """Its limiter stands before the application."""
    from brigade.fastapi import RateLimit
    from starlette.applications import Starlette
    from starlette.exceptions import HTTPException
    from starlette.responses import HTMLResponse
    own = options(status=lambda: HTMLResponse(TEXT, 402), returned=lambda: HTTPException(429, TEXT), raised=lambda: throw(HTTPException(429, TEXT)))
    return RateLimit(Starlette(exception_handlers={QuotaError: lambda *_: HTMLResponse(TEXT, 402)}), connect(AsyncClient), **own)


def rest_error(error: Exception, context: object) -> Any:
    from rest_framework.response import Response
    from rest_framework.views import exception_handler
    return Response(TEXT, 402) if isinstance(error, QuotaError) else exception_handler(error, context)


def django_site(kind: str = "wsgi") -> Any:
    import django
    from django.conf import settings
    from django.core import asgi, wsgi
    client = connect(Client)
    settings.configure(ROOT_URLCONF=__name__, ALLOWED_HOSTS=["*"], SECRET_KEY="any", MIDDLEWARE=["brigade.django.RateLimit"],
                       REST_FRAMEWORK={"UNAUTHENTICATED_USER": None, "DEFAULT_AUTHENTICATION_CLASSES": [], "EXCEPTION_HANDLER": f"{__name__}.rest_error"})
    django.setup()
    from brigade.django import RouteLimit
    from django.core.exceptions import PermissionDenied
    from django.http import HttpResponse
    from django.template.response import SimpleTemplateResponse
    from django.urls import path
    from django.utils.translation import gettext_lazy
    from ninja.errors import HttpError
    from rest_framework.decorators import api_view
    from rest_framework.exceptions import Throttled
    from rest_framework.response import Response

    async def hello(_: object) -> Any:
        return HttpResponse("hello")

    own = options(status=lambda: HttpResponse(TEXT, status=402), returned=lambda: Throttled(detail=TEXT), raised=lambda: throw(Throttled(detail=TEXT)),
                  lazy=lambda: gettext_lazy(TEXT), lazy_json=lambda: {"error": gettext_lazy(TEXT)}, rest=lambda: Response({"error": TEXT}),
                  ninja=lambda: throw(HttpError(429, TEXT)), denied=lambda: throw(PermissionDenied(TEXT)),
                  late_bug=lambda: SimpleTemplateResponse("missing.html"))
    settings.BRIGADE, limit = {"client": client, "skip": ["/route", "/rest"], **own}, RouteLimit(client, **own)
    globals().update(urlpatterns=[path("route", limit(hello if kind == "asgi" else lambda _: HttpResponse("hello"))),
                                  path("rest", api_view()(limit(lambda _: Response("hello"))))],
                     handler403=lambda _, exception: HttpResponse(TEXT, status=403))
    return asgi.get_asgi_application() if kind == "asgi" else wsgi.get_wsgi_application()


django_asgi_site = functools.partial(django_site, "asgi")
