"""The Python sites of test_middleware_contract.py. MODE says which limiters they have."""

import asyncio
import functools
import io
import os
import time

from brigade import AsyncClient, Client, Limit

MODE = os.environ["MODE"]
HAS_MIDDLEWARE, HAS_ROUTES = MODE in ("middleware", "both"), MODE in ("route", "both")
OPTIONS = {"x_ratelimit": True} if MODE == "both" else {}
USER = {"name": "ann", "password_hash": "secret"}
PAGE = "<h1>Slow down</h1>"
SIGN_IN = 0.3  # seconds


def user_of(request):
    return request.headers.get("x-user")


def slow_user_of(request):
    time.sleep(SIGN_IN if "x-slow" in request.headers else 0)
    return user_of(request)


def paged(**pages):
    """A `refusal` that answers as the header X-Page says."""
    return lambda request, _: pages.get(request.headers.get("x-page"), lambda: None)()


def note(what, request):
    os.write(1, f"{what} {user_of(request)}\n".encode())


def connect(kind):
    return kind(os.environ["NODES"], timeout_ms=60_000, local_rates={"outer": "2/d"})


OUTER = [Limit(name, user_of) for name in ("outer", "outer-quota", "outer-bill", "outer-slot")]
INNER = [Limit("inner", slow_user_of), Limit("inner-bill", user_of), Limit("inner-slot", user_of)]


def ticks():
    while True:
        yield "tick\n"
        time.sleep(0.1)


async def async_ticks():
    while True:
        yield "tick\n"
        await asyncio.sleep(0.1)


def layer(around):
    """A decorator that lets `around` call the view."""
    return lambda view: functools.wraps(view)(lambda *args, **kwargs: around(lambda: view(*args, **kwargs)))


def async_layer(around):
    def decorate(view):
        @functools.wraps(view)
        async def wrapper(*args, **kwargs):
            return await around(lambda: view(*args, **kwargs))

        return wrapper

    return decorate


def guarded(apology):
    def around(view):
        try:
            return view()
        except Exception:  # noqa: BLE001
            return apology()

    return layer(around)


def flask_site():
    import flask_restx
    import flask_smorest
    import marshmallow
    from brigade.flask import RateLimit, RouteLimit
    from flask import Flask, abort, make_response, redirect, request, send_file
    from flask.views import MethodView
    from flask_caching import Cache
    from flask_cors import cross_origin
    from werkzeug.exceptions import HTTPException

    app, client = Flask(__name__), connect(Client)
    refusal = paged(html=lambda: make_response(PAGE), late=lambda: send_file(io.BytesIO(PAGE.encode()), "text/html"), away=lambda: redirect("/plans", 303))
    app.config.update(API_TITLE="site", API_VERSION="1", OPENAPI_VERSION="3.0.2")
    if HAS_MIDDLEWARE:
        RateLimit(app, client, limits=OUTER, refusal=refusal, **OPTIONS)
    limit = RouteLimit(client, limits=INNER, refusal=refusal, **OPTIONS) if HAS_ROUTES else lambda view: view

    def route(path, view, *layers):
        app.add_url_rule(path, path, functools.reduce(lambda inner, outer: outer(inner), layers, limit(view)))

    def hello(*_):
        note("ran", request)
        return "hello", 201, {"X-Own": "yes"}

    async def hello_async(*_):
        return hello()

    route("/plain", hello)
    route("/serialised", lambda: USER, layer(lambda view: {"name": view()["name"]}))
    route("/guarded", hello, guarded(lambda: ("sorry", 500)))
    route("/failing", lambda: 1 / 0)
    route("/missing", lambda: abort(404))
    route("/async", hello_async)
    route("/async-layer", hello_async, async_layer(lambda view: view()))
    route("/cors", hello, guarded(lambda: ("sorry", 500)), cross_origin())
    route("/cached", hello, Cache(app, config={"CACHE_TYPE": "SimpleCache"}).cached(60))
    route("/stream", lambda: iter(["one\n", "two\n"]))
    route("/endless", ticks)
    route("/slow", hello, layer(lambda view: time.sleep(SIGN_IN) or view()))
    for path, get in (("/class", hello), ("/async-class", hello_async)):
        app.add_url_rule(path, view_func=type("View", (MethodView,), {"get": limit(get)}).as_view(path))
    routes, api = flask_smorest.Blueprint("users", "users"), flask_restx.Api(app, doc=False)
    routes.route("/smorest")(routes.response(200, marshmallow.Schema.from_dict({"name": marshmallow.fields.Str()}))(limit(lambda: USER)))
    flask_smorest.Api(app).register_blueprint(routes)
    shown = api.marshal_with(api.model("User", {"name": flask_restx.fields.String}))
    api.add_resource(type("Me", (flask_restx.Resource,), {"get": shown(limit(lambda _: USER))}), "/restx")
    app.register_error_handler(Exception, lambda error: ("sorry", error.code if isinstance(error, HTTPException) else 500))
    return app


def sign_in(get_response):
    """A middleware of Django, behind ours."""
    return lambda request: time.sleep(SIGN_IN * (request.path == "/slow")) or get_response(request)


def django_site(is_async=False):
    import django
    from brigade.django import RouteLimit
    from django.conf import settings
    from django.core import asgi, wsgi
    client = connect(Client)
    refusal = paged(html=lambda: HttpResponse(PAGE), late=lambda: SimpleTemplateResponse(engines["django"].from_string(PAGE)),
                    away=lambda: HttpResponse(status=303, headers={"Location": "/plans"}))
    settings.configure(ROOT_URLCONF=__name__, ALLOWED_HOSTS=["*"], SECRET_KEY="any", REST_FRAMEWORK={"UNAUTHENTICATED_USER": None},
                       MIDDLEWARE=["brigade.django.RateLimit"] * HAS_MIDDLEWARE + [f"{__name__}.sign_in"],
                       TEMPLATES=[{"BACKEND": "django.template.backends.django.DjangoTemplates"}],
                       BRIGADE={"client": client, "limits": OUTER, "refusal": refusal, **OPTIONS})
    django.setup()
    from django.http import Http404, HttpResponse, JsonResponse, StreamingHttpResponse
    from django.template import engines
    from django.template.response import SimpleTemplateResponse
    from django.urls import path
    from django.utils.decorators import method_decorator
    from django.views import View
    from ninja import NinjaAPI
    from ninja.streaming import SSE
    from rest_framework.decorators import api_view, authentication_classes
    from rest_framework.response import Response
    limit = RouteLimit(client, limits=INNER, refusal=refusal, **OPTIONS) if HAS_ROUTES else lambda view: view

    def hello(*args):
        note("ran", args[-1])
        return HttpResponse("hello", status=201, headers={"X-Own": "yes"})

    async def hello_async(*args):
        return hello(*args)

    def missing(_):
        raise Http404

    def allow(view):
        response = view()
        response["Access-Control-Allow-Origin"] = "*"
        return response

    async def time_out(view):
        async def signed_in():
            await asyncio.sleep(SIGN_IN)
            return await view()

        try:
            return await asyncio.wait_for(signed_in(), SIGN_IN / 10)
        except TimeoutError:
            return HttpResponse(status=503)

    def of_class(get):
        return method_decorator(limit, name="dispatch")(type("Page", (View,), {"get": get})).as_view()

    api = NinjaAPI()

    @api.get("/ninja", response=SSE[int])
    @limit
    async def events(request, count: int = 2):
        note("ran", request)
        for number in range(count):
            yield number

    views = {
        "plain": limit(hello),
        "serialised": layer(lambda view: JsonResponse({"name": view()["name"]}))(limit(lambda _: USER)),
        "rest": api_view()(authentication_classes([])(layer(lambda view: Response({"name": view()["name"]}))(limit(lambda _: USER)))),
        "guarded": guarded(lambda: HttpResponse("sorry", status=500))(limit(hello)),
        "failing": limit(lambda _: 1 / 0),
        "missing": limit(missing),
        "async": limit(hello_async),
        "async-layer": async_layer(lambda view: view())(limit(hello_async)),
        "class": of_class(hello),
        "async-class": of_class(hello_async),
        "cors": layer(allow)(limit(hello)),
        "stream": limit(lambda _: StreamingHttpResponse(iter(["one\n", "two\n"]))),
        "endless": limit(lambda _: StreamingHttpResponse(async_ticks() if is_async else ticks())),
        "late": async_layer(time_out)(limit(hello_async)),
        "slow": limit(hello_async),
    }
    globals()["urlpatterns"] = [path(name, view) for name, view in views.items()] + [path("", api.urls)]
    return asgi.get_asgi_application() if is_async else wsgi.get_wsgi_application()


def django_asgi_site():
    """On one core, where a thread that wakes does not run at once. A cancellation then overtakes it, as on a busy machine."""
    os.sched_setaffinity(0, {min(os.sched_getaffinity(0))})
    os.sched_setscheduler(0, os.SCHED_BATCH, os.sched_param(0))
    return django_site(is_async=True)


def fastapi_site():
    from brigade.fastapi import RESPONSES, RateLimit, RouteLimit, RouteLimits
    from fastapi import Depends, FastAPI, HTTPException, Request, Response, WebSocket
    from fastapi.responses import HTMLResponse, RedirectResponse, StreamingResponse
    from pydantic import BaseModel
    from starlette.exceptions import HTTPException as AnyHttpError

    class Shown(BaseModel):
        name: str

    app, client = FastAPI(responses=RESPONSES if MODE == "both" else None), connect(AsyncClient)
    refusal = paged(html=lambda: HTMLResponse(PAGE), late=lambda: StreamingResponse(iter([PAGE]), media_type="text/html"),
                    away=lambda: RedirectResponse("/plans", 303))
    limit = [Depends(RouteLimit(client, limits=INNER, refusal=refusal, **OPTIONS))] if HAS_ROUTES else []
    if HAS_MIDDLEWARE:
        app.add_middleware(RateLimit, client=client, limits=OUTER, refusal=refusal, **OPTIONS)
    elif HAS_ROUTES:
        app.add_middleware(RouteLimits)

    def route(path, view, *before, **options):
        app.get(path, dependencies=[*map(Depends, before), *limit], **options)(view)

    def hello(request: Request):
        note("ran", request)
        return Response("hello", 201, {"X-Own": "yes"})

    async def hello_async(request: Request):
        return hello(request)

    def missing():
        raise HTTPException(404)

    async def guard():
        try:
            yield
        except Exception as error:
            raise HTTPException(500) from error

    async def slowly():
        await asyncio.sleep(SIGN_IN)

    async def time_out():
        try:
            async with asyncio.timeout(SIGN_IN / 10):
                yield
        except TimeoutError as error:
            raise HTTPException(503) from error

    route("/plain", hello)
    route("/serialised", lambda: USER, response_model=Shown)
    route("/guarded", hello, guard)
    route("/failing", lambda: 1 / 0)
    route("/missing", missing)
    route("/async", hello_async)
    route("/stream", lambda: StreamingResponse(iter(["one\n", "two\n"])))
    route("/endless", lambda: StreamingResponse(async_ticks()))
    route("/late", hello_async, time_out, slowly)
    route("/slow", hello_async, slowly)

    @app.websocket("/socket", dependencies=limit)
    async def talk(socket: WebSocket):
        await socket.accept()
        await socket.receive()

    app.add_exception_handler(AnyHttpError, lambda _, error: Response("sorry", error.status_code))
    app.add_exception_handler(ZeroDivisionError, lambda *_: Response("sorry", 500))
    return app
