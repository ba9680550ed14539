"""The shops of test_billing_shops.py in Python: shop.py FRAMEWORK PORT NODES TIMEOUT_MS"""

import asyncio
import ctypes
import os
import signal
import sys
import time

import uvicorn
from brigade import AsyncClient, Client, Limit

framework, port, nodes, timeout_ms = sys.argv[1:]
ORIGINS, METHODS = ["https://app.example"], ["GET", "OPTIONS"]
SERVER = os.environ.get("SERVER")  # a worker class of gunicorn, or "socketless": an ASGI server that hides its socket
PR_SET_PDEATHSIG = 1
SIZED = {"Content-Length": "4"}


def options(kind, used):
    def customer(request):
        return request.headers.get("x-api-key")

    def is_guest(request):
        return "x-guest" in request.headers

    limits = [Limit("shop-used", customer, cost=100, used=used, skip=is_guest), Limit("shop-fixed", customer, skip=["/unpriced/*"]),
              Limit("shop-busy", lambda request: request.headers.get("x-visitor") or customer(request), skip="HEAD")]
    return {"client": kind(nodes, timeout_ms=int(timeout_ms), fallback=os.environ.get("FALLBACK")), "skip": ["/health", "/static/**"],
            "refusal": lambda request, told: request.headers.get("x-own-refusal") and f"own {told.reason}",
            "route": lambda request: request.headers.get("x-route"),
            **({"limit": os.environ["ONLY"]} if os.environ["ONLY"] else {"limits": limits})}


def answer(state, query):
    if "used" in query:
        state.used = int(query["used"])
    return int(query["status"])


def chosen(state, path, query):
    """The body, status and headers of /chosen/*."""
    sys.stderr.write(f"ran {path.removeprefix('/api')}\n")
    state.used = 0
    return query.get("body", ""), int(query["status"]), {query["header"]: query.get("value", "Origin")}


def block(query):
    """Takes its worker or its event loop until the file `until` exists."""
    sys.stderr.write(f"blocked until {query['until']}\n")
    while not os.path.exists(query["until"]):
        time.sleep(0.01)
    return "done"


def authenticate(request):
    time.sleep(float(request.headers.get("x-login-seconds", 0)))


def authentication(get_response):
    return lambda request: authenticate(request) or get_response(request)


def run_gunicorn(app):
    from gunicorn.app.base import BaseApplication

    class Server(BaseApplication):
        def load_config(self):
            for name, value in {"bind": f"127.0.0.1:{port}", "worker_class": SERVER, "control_socket_disable": True}.items():
                self.cfg.set(name, value)
            self.cfg.set("post_fork", lambda _arbiter, _worker: ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, signal.SIGKILL))

        def load(self):
            return app

    Server().run()


def early(query):
    return iter(["paid" if query["status"] == "200" else ""])


def page(query):
    return iter(["x" * int(query["size"])])


def words(state, path):
    try:
        yield "word"
        while "failing" not in path:
            time.sleep(0.02)
            yield "word"
        raise ConnectionError("on purpose")
    finally:
        state.used = 30


async def later_words(state, path):
    try:
        yield "word"
        while "failing" not in path:
            await asyncio.sleep(0.02)
            yield "word"
        raise ConnectionError("on purpose")
    finally:
        state.used = 30


def with_fastapi():
    from brigade.fastapi import RateLimit
    from fastapi import APIRouter, FastAPI
    from fastapi.middleware.cors import CORSMiddleware
    from fastapi.responses import Response, StreamingResponse

    async def blocking(request):
        return Response(block(request.query_params))

    async def hurried(_scope, _receive, send):
        await send({"type": "http.response.start", "status": 200})
        async with asyncio.timeout(0):
            await send({"type": "http.response.body", "body": b"paid"})

    async def socketless(scope, receive, send):
        await app(scope, lambda: receive(), send)

    def authenticating(inner):
        async def authenticated(scope, receive, send):
            if seconds := dict(scope.get("headers", ())).get(b"x-login-seconds"):
                await asyncio.sleep(float(seconds))
            await inner(scope, receive, send)
        return authenticated

    app = FastAPI()
    app.add_middleware(RateLimit, **options(AsyncClient, lambda request: request.state.used))
    app.add_middleware(authenticating)
    app.add_route("/blocking", blocking)
    users = APIRouter()
    users.add_api_route("/{name}", lambda name: name)
    app.include_router(users, prefix="/users")
    app.add_route("/answer", lambda request: Response("paid", answer(request.state, request.query_params)))
    app.add_route("/chosen/{any}", lambda request: Response(*chosen(request.state, request.url.path, request.query_params)), METHODS)
    app.add_route("/sized", lambda _: StreamingResponse(iter(["paid"]), headers=SIZED))
    app.add_route("/early", lambda request: StreamingResponse(early(request.query_params), int(request.query_params["status"])))
    app.add_route("/page", lambda request: StreamingResponse(page(request.query_params)))
    shared = FastAPI()
    shared.add_middleware(CORSMiddleware, allow_origins=ORIGINS)
    shared.add_route("/paid", lambda _: Response("paid"), METHODS)
    app.mount("/hurried", hurried)
    foreign = Response("paid")
    foreign.routes = ["of another framework"]
    app.mount("/foreign", foreign)
    app.mount("/cors", shared)
    for path in ("/health", "/static", "/static/{file:path}"):
        app.add_route(path, lambda _: Response("free"))
    for path in ("/stream", "/failing-stream"):
        app.add_route(path, lambda request: StreamingResponse(later_words(request.state, request.url.path)))
    uvicorn.run(socketless if SERVER else app, port=int(port), root_path="/api", log_level="critical")


def with_flask():
    from brigade.flask import RateLimit
    from flask import Blueprint, Flask, request
    from flask_cors import CORS
    app = Flask(__name__, static_folder=None)
    app.before_request(lambda: authenticate(request))
    RateLimit(app, **options(Client, lambda request: request.used))
    app.add_url_rule("/answer", "answer", lambda: ("paid", answer(request, request.args)))
    app.add_url_rule("/chosen/<any>", "chosen", lambda **_: chosen(request, request.path, request.args), methods=METHODS)
    app.add_url_rule("/blocking", "blocking", lambda: block(request.args))
    app.add_url_rule("/users/<name>", "user", lambda name: name)
    app.add_url_rule("/sized", "sized", lambda: (iter(["paid"]), SIZED))
    app.add_url_rule("/early", "early", lambda: (early(request.args), int(request.args["status"])))
    app.add_url_rule("/page", "page", lambda: page(request.args))
    shared = Blueprint("shared", __name__)
    CORS(shared, origins=ORIGINS)
    shared.add_url_rule("/paid", "paid", lambda: "paid", methods=METHODS)
    app.register_blueprint(shared, url_prefix="/cors")
    for path in ("/health", "/static", "/static/<path:file>"):
        app.add_url_rule(path, path, lambda **_: "free")
    for path in ("/stream", "/failing-stream"):
        app.add_url_rule(path, path, lambda: words(request._get_current_object(), request.path))
    if SERVER:
        run_gunicorn(app)
    else:
        app.run(port=int(port))


def with_django():
    from django.conf import settings
    from django.core.asgi import get_asgi_application
    from django.core.servers.basehttp import run
    from django.core.wsgi import get_wsgi_application
    from django.http import HttpResponse, StreamingHttpResponse
    from django.urls import path, re_path
    settings.configure(ROOT_URLCONF=__name__, ALLOWED_HOSTS=["*"], CORS_ALLOWED_ORIGINS=ORIGINS, CORS_URLS_REGEX="^/cors/",
                       MIDDLEWARE=["__main__.authentication", "brigade.django.RateLimit", "corsheaders.middleware.CorsMiddleware"],
                       BRIGADE=options(Client, lambda request: request.used))

    def as_chosen(request):
        body, status, headers = chosen(request, request.path, request.GET)
        return HttpResponse(body, status=status, headers=headers)

    async def blocking(request):
        return HttpResponse(block(request.GET))

    stream = words if framework == "django" else later_words
    urlpatterns.extend([path("answer", lambda request: HttpResponse("paid", status=answer(request, request.GET))),
                        path("blocking", blocking), path("users/<name>", lambda _, name: HttpResponse(name)),
                        path("sized", lambda _: StreamingHttpResponse(iter(["paid"]), headers=SIZED)),
                        path("early", lambda request: StreamingHttpResponse(early(request.GET), status=int(request.GET["status"]))),
                        path("page", lambda request: StreamingHttpResponse(page(request.GET))),
                        re_path("^chosen/", as_chosen), path("cors/paid", lambda _: HttpResponse("paid")),
                        re_path("^(?:health$|static$|static/)", lambda _: HttpResponse("free")),
                        re_path("stream", lambda request: StreamingHttpResponse(stream(request, request.path)))])
    if SERVER:
        run_gunicorn(get_wsgi_application())
    elif framework == "django":
        run("127.0.0.1", int(port), get_wsgi_application(), threading=True)
    else:
        uvicorn.run(get_asgi_application(), port=int(port), log_level="critical")


urlpatterns = []
{"fastapi": with_fastapi, "flask": with_flask}.get(framework, with_django)()
