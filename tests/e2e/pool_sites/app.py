"""The Python sites of test_pools.py and test_python_pools.py: app.py NAME PORT. Django's have a second bare gate in place of the pool.

THREADS is the number of a server's threads. Beyond the contract, /route has a route's limit, and /wrapped raises another error from a step's.
"""

import asyncio
import contextlib
import contextvars
import importlib
import os
import pathlib
import sys
import threading
import time
from collections.abc import AsyncIterator, Iterator
from typing import Any

import sqlalchemy
import sqlalchemy.ext.asyncio
from brigade import AsyncClient, Client, Limit

NAME, PORT, LIMIT, THREADS = sys.argv[1], int(sys.argv[2]), os.environ["LIMIT"], int(os.environ.get("THREADS", "16"))
STATUSES = {"catch": 500, "cope": 200, "reject": 400}  # that a path answers to an error
HEADERS = {"Access-Control-Allow-Origin": "*"}
POLLING = 0.01


def user(request: Any) -> str | None:
    return request.headers.get("x-user")


def refusal(request: Any, told: Any) -> object:
    if "x-page" not in request.headers:
        return {"why": told.reason}
    module, kind = {"fastapi": ("starlette.responses", "HTMLResponse"), "flask": ("flask", "Response"),
                    "django": ("django.http", "HttpResponse")}[NAME.partition("-")[0]]
    return getattr(importlib.import_module(module), kind)("<h1>Busy</h1>")


client = (AsyncClient if NAME.startswith("fastapi") else Client)(os.environ["NODES"], timeout_ms=60_000)
engine = (sqlalchemy.ext.asyncio.create_async_engine if NAME == "fastapi" else sqlalchemy.create_engine)(
    f"postgresql+psycopg://shop@127.0.0.1:{os.environ['DATABASE']}/postgres",
    pool_size=1, max_overflow=0, pool_timeout=int(os.environ["POOL_TIMEOUT_MS"]) / 1000)
bare, other = client.gate(LIMIT, 1), client.gate(LIMIT, 1, name="other")
OPTIONS = {"client": client, "customer": user, "skip": ["/skipped"], "refusal": refusal,
           "limits": [Limit("quota", user), Limit("bill", user), Limit("pace", user),
                      Limit(LIMIT, priority=lambda request: request.headers.get("x-class"))]}
jobs = set()


def say(line: str) -> None:
    os.write(1, f"{line}\n".encode())


def wait_for(tag: str) -> None:
    while not pathlib.Path(tag).exists():
        time.sleep(POLLING)


@contextlib.contextmanager
def place(step: str) -> Iterator[None]:
    if step == "b" or NAME.startswith("django"):
        with bare if step == "b" else other:
            yield
    else:
        with engine.connect() as connection:
            connection.exec_driver_sql("select 1")
            yield


def run(steps: str, tag: str) -> None:
    for step in filter(None, steps.split(",")):
        if step == "w":
            wait_for(tag)
        elif step == "j":
            threading.Thread(target=contextvars.copy_context().run, args=(run, "w,q", tag)).start()
        else:
            say(f"asks {tag}")
            with place(step):
                say(f"got {tag}")
                run({"q": "", "n": "q"}.get(step, "w"), tag)


@contextlib.asynccontextmanager
async def place_async(step: str) -> AsyncIterator[None]:
    if step == "b" or NAME.startswith("django"):
        async with bare if step == "b" else other:
            yield
    else:
        async with engine.connect() as connection:
            await connection.exec_driver_sql("select 1")
            yield


async def run_async(steps: str, tag: str) -> None:
    for step in filter(None, steps.split(",")):
        if step == "w":
            await asyncio.to_thread(wait_for, tag)
        elif step == "j":
            jobs.add(asyncio.create_task(run_async("w,q", tag)))
        else:
            say(f"asks {tag}")
            async with place_async(step):
                say(f"got {tag}")
                await run_async({"q": "", "n": "q"}.get(step, "w"), tag)


@contextlib.contextmanager
def handling(path: str, tag: str) -> Iterator[dict[str, int]]:
    answer = {"status": 200}
    try:
        yield answer
    except Exception as error:
        say(f"failed {tag} {error!r}")
        if path == "wrapped":
            raise RuntimeError from error
        if path not in STATUSES:
            raise
        answer["status"] = STATUSES[path]


def handle(path: str, query: Any) -> int:
    with handling(path, query.get("tag")) as answer:
        run(query.get("do", ""), query.get("tag"))
    return answer["status"]


async def handle_async(path: str, query: Any) -> int:
    with handling(path, query.get("tag")) as answer:
        await run_async(query.get("do", ""), query.get("tag"))
    return answer["status"]


def chunks(tag: str) -> Iterator[str]:
    yield "begun"
    run("q", tag)


async def chunks_async(tag: str) -> AsyncIterator[str]:
    yield "begun"
    await run_async("q", tag)


def flask_app() -> Any:
    import flask
    from brigade.flask import RateLimit, RouteLimit
    app = flask.Flask("site")
    RateLimit(app, pools=[engine], **OPTIONS)

    @app.get("/<path>")
    def view(path: str = "work") -> Any:
        return "done", handle(path, flask.request.args), HEADERS

    app.add_url_rule("/stream", "stream", lambda: flask.stream_with_context(chunks(flask.request.args["tag"])))
    app.add_url_rule("/route", "route", RouteLimit(client, "export", user)(view))
    return app


def fastapi_app() -> Any:
    import anyio.to_thread
    import fastapi
    from brigade.fastapi import RateLimit, RouteLimit

    @contextlib.asynccontextmanager
    async def lifespan(_app: Any) -> AsyncIterator[None]:
        anyio.to_thread.current_default_thread_limiter().total_tokens = THREADS
        yield

    def view(request: fastapi.Request, path: str = "work") -> fastapi.Response:
        return fastapi.Response("done", handle(path, request.query_params), HEADERS)

    async def view_async(request: fastapi.Request, path: str = "work") -> fastapi.Response:
        return fastapi.Response("done", await handle_async(path, request.query_params), HEADERS)

    app, chosen = fastapi.FastAPI(lifespan=lifespan), view_async if NAME == "fastapi" else view
    app.add_middleware(RateLimit, pools=[engine], **OPTIONS)
    app.get("/route", dependencies=[fastapi.Depends(RouteLimit(client, "export", user))])(chosen)
    app.get("/stream")(lambda tag: fastapi.responses.StreamingResponse((chunks_async if NAME == "fastapi" else chunks)(tag)))
    app.get("/{path}")(chosen)
    return app


def django_app() -> Any:
    from django.conf import settings
    settings.configure(ROOT_URLCONF=__name__, ALLOWED_HOSTS=["*"], MIDDLEWARE=["brigade.django.RateLimit"], BRIGADE=OPTIONS, LOGGING_CONFIG=None)
    from brigade.django import RouteLimit
    from django import http, urls
    from django.core import asgi, wsgi

    def view(request: Any, path: str = "work") -> Any:
        return http.HttpResponse("done", status=handle(path, request.GET), headers=HEADERS)

    async def view_async(request: Any, path: str = "work") -> Any:
        return http.HttpResponse("done", status=await handle_async(path, request.GET), headers=HEADERS)

    def stream(request: Any) -> Any:
        return http.StreamingHttpResponse((chunks if NAME == "django" else chunks_async)(request.GET["tag"]))

    chosen = view if NAME == "django" else view_async
    globals()["urlpatterns"] = [urls.path("route", RouteLimit(client, "export", user)(chosen)), urls.path("stream", stream),
                                urls.path("<path>", chosen)]
    return wsgi.get_wsgi_application() if NAME == "django" else asgi.get_asgi_application()


def serve_wsgi(app: Any) -> None:
    """The worker is forked after the gates are made."""
    import gunicorn.app.base

    class Server(gunicorn.app.base.BaseApplication):
        def load_config(self) -> None:
            for name, value in {"bind": f"127.0.0.1:{PORT}", "threads": THREADS, "control_socket_disable": True}.items():
                self.cfg.set(name, value)

        def load(self) -> Any:
            return app

    Server().run()


made = {"flask": flask_app, "fastapi": fastapi_app, "django": django_app}[NAME.partition("-")[0]]()
if NAME in ("flask", "django"):
    serve_wsgi(made)
else:
    import uvicorn
    uvicorn.run(made, port=PORT, access_log=False)
