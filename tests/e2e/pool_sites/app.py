"""The Python sites of test_pools.py and test_python_pools.py: app.py NAME PORT.

THREADS is the number of a server's threads. Beyond the contract, /route has a route's limit, and /wrapped raises another error from a step's.
`X-Login: brief` returns the login's connection at once, and `X-Login: customer` lets `customer` make the login. With `X-Login: session`,
Flask's session is in the database. FastAPI's /threads tells the number of its threads.
"""

import asyncio
import concurrent.futures
import contextlib
import contextvars
import importlib
import os
import pathlib
import sys
import threading
import time
import urllib.parse
from collections.abc import AsyncIterator, Iterator
from typing import Any

import sqlalchemy
import sqlalchemy.ext.asyncio
from brigade import AsyncClient, Client, Limit

NAME, PORT, LIMIT, THREADS = sys.argv[1], int(sys.argv[2]), os.environ["LIMIT"], int(os.environ.get("THREADS", "16"))
SIZE, TIMEOUT, HAS_GATE = int(os.environ["POOL_SIZE"]), int(os.environ["POOL_TIMEOUT_MS"]) / 1000, os.environ["GATE"] == "1"
URL = f"postgresql+psycopg://shop@127.0.0.1:{os.environ['DATABASE']}/postgres"
POOL = {"pool_size": SIZE, "max_overflow": 0, "pool_timeout": TIMEOUT}
FRAMEWORK = NAME.partition("-")[0]
STATUSES = {"catch": 500, "cope": 200, "reject": 400}  # that a path answers to an error
HEADERS = {"Access-Control-Allow-Origin": "*"}
POLLING = 0.01
WORKERS = 8
SHARING = threading.Lock()
TABLE = "create table if not exists notes (tag text)"
INSERT, NOTES = "insert into notes values (%s)", "select tag from notes where tag = %s"


def user(request: Any) -> str | None:
    return request.headers.get("x-user")


def refusal(request: Any, told: Any) -> object:
    if "x-page-reads" in request.headers:
        with bare:
            pass
    if "x-page" not in request.headers:
        return {"why": told.reason}
    module, kind = {"fastapi": ("starlette.responses", "HTMLResponse"), "flask": ("flask", "Response"),
                    "django": ("django.http", "HttpResponse")}[FRAMEWORK]
    return getattr(importlib.import_module(module), kind)("<h1>Busy</h1>")


def customer(request: Any) -> str | None:
    if request.headers.get("x-login") == "customer":
        return importlib.import_module("flask_login").current_user.name if FRAMEWORK == "flask" else django_user(request)
    return user(request)


client = (AsyncClient if FRAMEWORK == "fastapi" else Client)(os.environ["NODES"], timeout_ms=60_000)
bare = client.gate(LIMIT, 1)
OPTIONS = {"client": client, "customer": customer, "skip": ["/skipped"], "refusal": refusal,
           "limits": [Limit("quota", user), Limit("bill", user), Limit("pace", user),
                      Limit(LIMIT, priority=lambda request: request.headers.get("x-class"))]}
engine: Any = None
db: Any = None  # of Flask-SQLAlchemy
jobs = set()
shared: dict[str, Any] = {}  # by tag: the future of a query


def say(line: str) -> None:
    os.write(1, f"{line}\n".encode())


def wait_for(tag: str) -> None:
    while not pathlib.Path(tag).exists():
        time.sleep(POLLING)


@contextlib.contextmanager
def connected(*, is_own: bool) -> Iterator[Any]:
    """Flask-SQLAlchemy and Django have one connection for a request, which a login may have taken already."""
    if FRAMEWORK == "django":
        from django.db import connections
        with contextlib.closing(connections.create_connection("default") if is_own else connections["default"]) as connection:
            connection.ensure_connection()
            yield connection
    elif FRAMEWORK == "flask" and not is_own:
        with db.session() as session:
            yield session.connection()
    else:
        with engine.connect() as connection:
            yield connection


def query(connection: Any, step: str, tag: str) -> None:
    if step == "t":
        (note_twice_in_django if FRAMEWORK == "django" else note_twice)(connection, tag)
    else:
        execute = connection.cursor().execute if FRAMEWORK == "django" else connection.exec_driver_sql
        execute("select pg_sleep(0.05)" if step == "s" else "select 1")


def note_twice(connection: Any, tag: str) -> None:
    connection.exec_driver_sql(INSERT, (tag,))
    assert list(connection.exec_driver_sql(NOTES, (tag,), {"stream_results": True})) == [(tag,)]
    connection.exec_driver_sql(INSERT, (tag,))
    connection.commit()
    assert len(connection.exec_driver_sql(NOTES, (tag,)).all()) == 2


def note_twice_in_django(connection: Any, tag: str) -> None:
    from django.db import transaction
    with transaction.atomic(), connection.cursor() as cursor, connection.chunked_cursor() as rows:
        cursor.execute(INSERT, [tag])
        rows.execute(NOTES, [tag])
        assert list(rows) == [(tag,)]
        cursor.execute(INSERT, [tag])
    assert len(connection.cursor().execute(NOTES, [tag]).fetchall()) == 2


def start(steps: str, tag: str) -> concurrent.futures.Future[None]:
    """In a thread with the request's context."""
    def work() -> None:
        with handling("work", tag):
            run(steps, tag, is_own=True)

    return concurrent.futures.ThreadPoolExecutor(1).submit(contextvars.copy_context().run, work)


def run(steps: str, tag: str, *, is_own: bool = False) -> None:
    for step in filter(None, steps.split(",")):
        if step == "w":
            wait_for(tag)
        elif step == "j":
            start("w,q", tag)
        elif step in "kp":
            workers = [start("l", tag) for _ in range(WORKERS)]
            for worker in workers if step == "p" else ():
                worker.result()
        elif step == "l":
            say(f"loops {tag}")
            while not pathlib.Path(tag).exists():
                run("s", tag, is_own=is_own)
        elif step == "u":
            with SHARING:
                shared[tag] = shared.get(tag) or start("q", tag)
            say(f"shares {tag}")
            shared[tag].result()
        elif step == "r":
            importlib.import_module("django.db").connection.pool.resize(2 * SIZE)
        elif step in "st":
            with connected(is_own=is_own) as connection:
                query(connection, step, tag)
        else:
            say(f"asks {tag}")
            with bare if step == "b" else connected(is_own=is_own) as connection:
                say(f"got {tag}")
                if connection:
                    query(connection, step, tag)
                run({"q": "", "n": "q"}.get(step, "w"), tag, is_own=True)


def start_async(steps: str, tag: str) -> asyncio.Task[None]:
    async def work() -> None:
        with handling("work", tag):
            await run_async(steps, tag)

    jobs.add(job := asyncio.create_task(work()))
    return job


async def run_async(steps: str, tag: str) -> None:
    if NAME != "fastapi":
        from asgiref.sync import sync_to_async
        await sync_to_async(run)(steps, tag)
        return
    for step in filter(None, steps.split(",")):
        if step == "w":
            while not pathlib.Path(tag).exists():
                await asyncio.sleep(POLLING)
        elif step == "j":
            start_async("w,q", tag)
        elif step in "kp":
            workers = [start_async("l", tag) for _ in range(WORKERS)]
            await asyncio.gather(*workers if step == "p" else ())
        elif step == "l":
            say(f"loops {tag}")
            while not pathlib.Path(tag).exists():
                await run_async("s", tag)
        elif step == "u":
            shared[tag] = shared.get(tag) or start_async("q", tag)
            say(f"shares {tag}")
            await shared[tag]
        elif step in "st":
            async with engine.connect() as connection:
                await connection.run_sync(query, step, tag)
        else:
            say(f"asks {tag}")
            async with bare if step == "b" else engine.connect() as connection:
                say(f"got {tag}")
                if connection:
                    await connection.run_sync(query, step, tag)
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


def handle(path: str, asked: Any) -> int:
    with handling(path, asked.get("tag")) as answer:
        run(asked.get("do", ""), asked.get("tag"))
    return answer["status"]


async def handle_async(path: str, asked: Any) -> int:
    with handling(path, asked.get("tag")) as answer:
        await run_async(asked.get("do", ""), asked.get("tag"))
    return answer["status"]


def chunks(asked: Any) -> Iterator[str]:
    yield "begun"
    handle("stream", asked)
    yield "done"


async def chunks_async(asked: Any) -> AsyncIterator[str]:
    yield "begun"
    await handle_async("stream", asked)
    yield "done"


def create_table() -> None:
    with sqlalchemy.create_engine(URL, poolclass=sqlalchemy.NullPool).begin() as connection:
        connection.exec_driver_sql(TABLE)


def flask_app() -> Any:
    global db, engine
    import flask
    import flask_login
    import flask_sock
    import flask_sqlalchemy
    from brigade.flask import RateLimit, RouteLimit
    create_table()
    app = flask.Flask("site")
    app.config.update(SQLALCHEMY_DATABASE_URI=URL, SQLALCHEMY_ENGINE_OPTIONS=POOL, SECRET_KEY="test")
    db = flask_sqlalchemy.SQLAlchemy(app)
    with app.app_context():
        engine = db.engine

    class Sessions(flask.sessions.SecureCookieSessionInterface):
        def open_session(self, app: Any, request: Any) -> Any:
            run("s" if request.headers.get("x-login") == "session" else "", "")
            return super().open_session(app, request)

    app.session_interface = Sessions()

    @flask_login.LoginManager(app).request_loader
    def load_user(request: Any) -> Any:
        found = flask_login.UserMixin()
        found.name = db.session.scalar(sqlalchemy.select(sqlalchemy.literal(user(request))))
        return found

    @app.before_request
    def login() -> None:
        if (kind := flask.request.headers.get("x-login")) in ("yes", "brief"):
            assert flask_login.current_user.is_authenticated
        if kind == "brief":
            db.session.close()

    RateLimit(app, pools=[engine] * HAS_GATE, **OPTIONS)

    @app.get("/<path>")
    def view(path: str = "work") -> Any:
        return "done", handle(path, flask.request.args), HEADERS

    @flask_sock.Sock(app).route("/socket")
    def talk(socket: Any) -> None:
        handle("socket", flask.request.args)
        socket.send("done")

    app.add_url_rule("/stream", "stream", lambda: flask.stream_with_context(chunks(flask.request.args)))
    app.add_url_rule("/route", "route", RouteLimit(client, "export", user)(view))
    return app


def fastapi_app() -> Any:
    global engine
    import anyio.to_thread
    import fastapi
    from brigade.fastapi import RateLimit, RouteLimit
    create_table()
    is_async = NAME == "fastapi"
    engine = (sqlalchemy.ext.asyncio.create_async_engine if is_async else sqlalchemy.create_engine)(URL, **POOL)

    @contextlib.asynccontextmanager
    async def lifespan(_app: Any) -> AsyncIterator[None]:
        anyio.to_thread.current_default_thread_limiter().total_tokens = THREADS
        yield

    async def call(path: str, asked: Any) -> None:
        await (handle_async(path, asked) if is_async else anyio.to_thread.run_sync(handle, path, asked))

    async def login(request: fastapi.Request, call_next: Any) -> Any:
        if "x-login" in request.headers:
            await call("login", {"do": "s"})
        return await call_next(request)

    def view(request: fastapi.Request, path: str = "work") -> fastapi.Response:
        return fastapi.Response("done", handle(path, request.query_params), HEADERS)

    async def view_async(request: fastapi.Request, path: str = "work") -> fastapi.Response:
        return fastapi.Response("done", await handle_async(path, request.query_params), HEADERS)

    def stream(request: fastapi.Request) -> fastapi.Response:
        return fastapi.responses.StreamingResponse((chunks_async if is_async else chunks)(request.query_params))

    async def talk(socket: fastapi.WebSocket) -> None:
        await socket.accept()
        await call("socket", socket.query_params)
        await socket.send_text("done")

    async def count_threads() -> float:
        return anyio.to_thread.current_default_thread_limiter().total_tokens

    app, chosen = fastapi.FastAPI(lifespan=lifespan), view_async if is_async else view
    app.add_middleware(RateLimit, pools=[engine] * HAS_GATE, **OPTIONS)
    app.middleware("http")(login)
    app.get("/route", dependencies=[fastapi.Depends(RouteLimit(client, "export", user))])(chosen)
    app.get("/threads")(count_threads)
    app.get("/stream")(stream)
    app.websocket("/socket")(talk)
    app.get("/{path}")(chosen)
    return app


def django_user(request: Any) -> str | None:
    importlib.import_module("django.contrib.auth").get_user_model().objects.filter(username=user(request)).first()
    return user(request)


def django_login(get_response: Any) -> Any:
    def login(request: Any) -> Any:
        if (kind := request.headers.get("x-login")) in ("yes", "brief"):
            django_user(request)
        if kind == "brief":
            importlib.import_module("django.db").connection.close()
        return get_response(request)

    return login


def django_app() -> Any:
    from django.conf import settings
    database = {"ENGINE": "django.db.backends.postgresql", "NAME": "postgres", "USER": "shop", "HOST": "127.0.0.1", "PORT": os.environ["DATABASE"],
                "OPTIONS": {"pool": {"min_size": SIZE, "timeout": TIMEOUT}}}
    settings.configure(ROOT_URLCONF=__name__, ALLOWED_HOSTS=["*"], MIDDLEWARE=[f"{__name__}.django_login", "brigade.django.RateLimit"],
                       BRIGADE={**OPTIONS, "pools": ["default"] * HAS_GATE}, LOGGING_CONFIG=None, DATABASES={"default": database},
                       INSTALLED_APPS=["django.contrib.contenttypes", "django.contrib.auth"])
    from brigade.django import RouteLimit
    from django import http, urls
    from django.core import asgi, management, wsgi
    from django.db import connection

    def view(request: Any, path: str = "work") -> Any:
        return http.HttpResponse("done", status=handle(path, request.GET), headers=HEADERS)

    async def view_async(request: Any, path: str = "work") -> Any:
        return http.HttpResponse("done", status=await handle_async(path, request.GET), headers=HEADERS)

    def stream(request: Any) -> Any:
        return http.StreamingHttpResponse((chunks if NAME == "django" else chunks_async)(request.GET))

    chosen = view if NAME == "django" else view_async
    globals()["urlpatterns"] = [urls.path("route", RouteLimit(client, "export", user)(chosen)), urls.path("stream", stream),
                                urls.path("<path>", chosen)]
    app = wsgi.get_wsgi_application() if NAME == "django" else asgi.get_asgi_application()
    management.call_command("migrate", verbosity=0)
    with connection.schema_editor() as editor:
        editor.execute(TABLE)
    connection.close()
    connection.close_pool()  # a forked worker needs its own
    return (with_wsgi_sockets if NAME == "django" else with_asgi_sockets)(app)


def with_wsgi_sockets(app: Any) -> Any:
    """Django has no WebSockets, so its users route them around it."""
    import simple_websocket

    def route(environ: dict[str, Any], start_response: Any) -> Any:
        if environ["PATH_INFO"] != "/socket":
            return app(environ, start_response)
        socket = simple_websocket.Server.accept(environ)
        handle("socket", dict(urllib.parse.parse_qsl(environ["QUERY_STRING"])))
        socket.send("done")
        raise StopIteration  # gunicorn then sends no response

    return route


def with_asgi_sockets(app: Any) -> Any:
    from starlette.websockets import WebSocket

    async def route(scope: dict[str, Any], receive: Any, send: Any) -> None:
        if scope["type"] == "http":
            await app(scope, receive, send)
        elif scope["type"] == "websocket":
            await (socket := WebSocket(scope, receive, send)).accept()
            await handle_async("socket", socket.query_params)
            await socket.send_text("done")

    return route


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


made = {"flask": flask_app, "fastapi": fastapi_app, "django": django_app}[FRAMEWORK]()
if NAME in ("flask", "django"):
    serve_wsgi(made)
else:
    import uvicorn
    uvicorn.run(made, port=PORT, access_log=False)
