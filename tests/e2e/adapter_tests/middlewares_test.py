"""What the Python middlewares must leave intact for the application. Run by tests/e2e/client_adapters."""

import asyncio
import gc
import os
import unittest
import warnings
import wsgiref.util
from unittest import mock

import brigade.fastapi
import brigade.flask
import fastapi
import flask
import flask.views
import flask_cors
from brigade import AsyncClient, Client, Limit
from brigade._route_limits import Reserving
from starlette.middleware.cors import CORSMiddleware
from starlette.requests import ClientDisconnect

NODE = os.environ["TEST_NODE"]
PATIENT = {"timeout_ms": 60_000}
PREFLIGHT = {"Origin": "https://app.example", "Access-Control-Request-Method": "GET"}


def shop(client, **options):
    app = fastapi.FastAPI()

    @app.post("/")
    async def echo(request: fastapi.Request):
        return fastapi.Response(await request.body())

    app.add_middleware(brigade.fastapi.RateLimit, client=client, **options)
    return app


async def post(app, *parts, ends=True):
    """The status and the body of the answer."""
    incoming = [{"type": "http.request", "body": part, "more_body": True} for part in parts]
    incoming.append({"type": "http.request" if ends else "http.disconnect"})
    sent = []

    async def receive():
        return incoming.pop(0)

    async def send(message):
        sent.append(message)

    await app({"type": "http", "method": "POST", "path": "/", "query_string": b"", "headers": []}, receive, send)
    return [message.get("status") or message["body"] for message in sent]


async def preflights(app, path):
    """The statuses of three."""
    sent, headers = [], [(name.lower().encode(), value.encode()) for name, value in PREFLIGHT.items()]

    async def send(message):
        sent.append(message)

    for _ in range(3):
        await app({"type": "http", "method": "OPTIONS", "path": path, "query_string": b"", "headers": headers}, asyncio.Event().wait, send)
    return [message["status"] for message in sent if "status" in message]


class FastApiTest(unittest.TestCase):
    def test_a_preflight_is_counted_only_if_it_reaches_a_handler(self):
        def rewriting(app):
            async def rewrite(scope, receive, send):
                await app({**scope, "path": "/any"}, receive, send)
            rewrite.app = app
            return rewrite

        counted = [200, 200, 204]
        for i, (path, layer, statuses) in enumerate([
                ("/any", None, counted), ("/included/any", None, counted), ("/raw/", None, counted), ("/get", None, [405] * 3),
                ("/options", None, [200] * 3), ("/included/options", None, [200] * 3), ("/stacked", None, counted),
                ("/get", rewriting, counted),
                ("/any", lambda app: CORSMiddleware(app, allow_origins=["*"]), [200] * 3)]):
            app, included = fastapi.FastAPI(), fastapi.APIRouter()
            for router in (app, included):
                router.add_api_route("/any", lambda: "paid", methods=["GET", "OPTIONS"])
                router.options("/options")(lambda: "")
            app.include_router(included, prefix="/included")
            app.mount("/raw", fastapi.Response("paid"))
            app.get("/get")(lambda: "paid")
            app.options("/stacked")(app.get("/stacked")(lambda: "paid"))
            if layer:
                app.add_middleware(layer)
            app.add_middleware(brigade.fastapi.RateLimit, client=AsyncClient(NODE, **PATIENT), limit="two", key=lambda _, i=i: f"asgi{i}")
            self.assertEqual(asyncio.run(preflights(app, path)), statuses, path)

    def test_the_handler_gets_the_body_that_the_key_function_has_read(self):
        async def whole(request):
            return await request.body()

        async def first_part(request):
            return await anext(request.stream())

        for key in (whole, first_part):
            app, name = shop(AsyncClient(NODE, **PATIENT), limit="two", key=key), key.__name__.encode()
            self.assertEqual([asyncio.run(post(app, name, b" b", b" c")) for _ in range(3)],
                             [[200, name + b" b c"]] * 2 + [[429, b"too many requests\n"]])

    def test_a_visitor_may_leave_while_the_key_function_reads(self):
        app = shop(AsyncClient(NODE, **PATIENT), limit="two", key=lambda request: request.body())
        self.assertEqual(asyncio.run(post(app, b"half", ends=False)), [])

    def test_a_visitor_who_has_left_a_slow_handler_is_noticed(self):
        async def slow(scope, receive, send):
            await asyncio.sleep(0.2)
            await send({"type": "http.response.start", "status": 200})
            await send({"type": "http.response.body", "body": (await receive()).get("body", b"gone") if scope["path"] == "/" else b""})

        async def visit(path, *parts):
            async with AsyncClient(NODE, **PATIENT) as client:
                app = brigade.fastapi.RateLimit(slow, client=client, limits=[Limit("shared", lambda _: "slow", used=lambda _: 1)])
                with mock.patch.object(client, "_end_call", wraps=client._end_call) as ended:
                    answer = await post(lambda scope, *rest: app({**scope, "path": path}, *rest), *parts, ends=False)
                return answer, ended.call_args.args[2]

        self.assertEqual(asyncio.run(visit("/unread")), ([200, b""], "left"))
        self.assertEqual(asyncio.run(visit("/", b"late")), ([200, b"late"], "ok"))

    def test_the_estimate_is_free_if_the_visitor_leaves_while_the_body_is_read(self):
        async def left():
            async with AsyncClient(NODE, **PATIENT) as client:
                app = shop(client, limits=[Limit("shared", lambda _: "half", cost=5, used=lambda request: request.state.used)])
                with self.assertRaises(ClientDisconnect):
                    await post(app, b"half", ends=False)
                return (await client.peek("shared", "half")).remaining

        self.assertEqual(asyncio.run(left()), 10)


class AsyncClientTest(unittest.TestCase):
    def test_each_loop_has_connections_that_end_with_it(self):
        gc.collect()
        with warnings.catch_warnings(record=True) as leaks:
            warnings.simplefilter("always", ResourceWarning)
            client = AsyncClient(NODE, **PATIENT)
            self.assertEqual([asyncio.run(client.acquire("shared", "loops")).remaining for _ in range(3)], [9, 8, 7])
            del client
            gc.collect()
        self.assertEqual([str(leak.message) for leak in leaks], [])

    def test_a_loop_may_be_closed_without_warning(self):
        client = AsyncClient(NODE, **PATIENT)
        for remaining in (9, 8):
            loop = asyncio.new_event_loop()
            self.assertEqual(loop.run_until_complete(client.acquire("shared", "closed loops")).remaining, remaining)
            loop.close()


class ClientTest(unittest.TestCase):
    def test_a_cost_that_cannot_be_refunded_is_told(self):
        with Client(NODE, **PATIENT) as client, self.assertLogs("brigade") as logs, client.call("shared", "told", cost=5) as call:
            call.cost = 1
        self.assertIn("reserve=True", logs.output[0])

    def test_an_unknown_limit_follows_undecided_and_its_refusal_is_free(self):
        for undecided, statuses, left in (("admit", [200, 200, 429], 0), ("refuse", [503] * 3, 2)):
            app, key = flask.Flask("shop"), f"python unknown {undecided}"
            app.get("/")(lambda: "hello")
            with Client(NODE, **PATIENT, undecided=undecided) as client, self.assertLogs("brigade") as logs:
                brigade.flask.RateLimit(app, client=client, limits=[Limit(name, lambda _, key=key: key) for name in ("two", "typo")])
                self.assertEqual([app.test_client().get("/").status_code for _ in range(3)], statuses)
                self.assertEqual(client.peek("two", key).remaining, left)
            self.assertIn("(limit typo)", logs.output[0])

    def test_a_route_limit_takes_only_a_view_and_the_middleware_a_blueprint(self):
        app, login = flask.Flask("shop"), flask.Blueprint("login", "login")
        login.get("/")(lambda: "hello")
        with Client(NODE, **PATIENT) as client, mock.patch.object(Reserving, "is_on", Reserving.is_on):
            for routes in (login, app, flask.views.MethodView):
                self.assertRaisesRegex(TypeError, "view function", brigade.flask.RouteLimit(client, "two"), routes)
            brigade.flask.RateLimit(login, client, "two", lambda _: "blueprint")
            app.register_blueprint(login)
            self.assertEqual([app.test_client().get("/").status_code for _ in range(3)], [200, 200, 429])

    def test_a_mock_of_the_client_admits_a_request_without_a_key(self):
        app, client = flask.Flask("shop"), mock.MagicMock()
        app.get("/")(lambda: "hello")
        client.acquire_all.return_value.admitted = True
        brigade.flask.RateLimit(app, client=client, limits=[Limit("two", lambda _: None)])
        self.assertEqual(app.test_client().get("/").text, "hello")

    def test_flask_counts_a_preflight_only_if_it_reaches_a_handler(self):
        app = flask.Flask("shop")
        app.add_url_rule("/get", "get", lambda: "paid")
        app.add_url_rule("/options", "options", lambda: "", methods=["OPTIONS"])
        app.add_url_rule("/decorated", "decorated", flask_cors.cross_origin()(lambda: "paid"))
        app.get("/stacked")(app.route("/stacked", methods=["OPTIONS"])(lambda: "paid"))
        flask_cors.CORS(app, resources="/shared")
        for path in ("/any", "/hooked", "/shared"):
            app.add_url_rule(path, path, lambda: "paid", methods=["GET", "OPTIONS"])
        with Client(NODE, **PATIENT) as client:
            brigade.flask.RateLimit(app, client=client, limit="two", key=lambda request: request.path)
            app.before_request(lambda: "" if flask.request.path == "/hooked" else None)
            for path in ("/get", "/options", "/decorated", "/hooked", "/shared", "/any", "/stacked"):
                answers = [app.test_client().options(path, headers=PREFLIGHT) for _ in range(3)]
                free = [(204 if path == "/shared" else 200, "")] * 3
                self.assertEqual([(one.status_code, one.text) for one in answers],
                                 [(200, "paid"), (200, "paid"), (204, "")] if path in ("/any", "/stacked") else free, path)

    def test_the_server_gets_its_file_wrapper_and_the_slot_lasts_until_it_closes_that(self):
        app = flask.Flask("shop")
        app.get("/")(lambda: flask.send_file(__file__))
        environ = {"wsgi.file_wrapper": wsgiref.util.FileWrapper}
        wsgiref.util.setup_testing_defaults(environ)
        with Client(NODE, **PATIENT) as client:
            brigade.flask.RateLimit(app, client=client, limit="slots", key=lambda _: "file")
            body = app(environ, lambda *_: None)
            self.assertIsInstance(body, wsgiref.util.FileWrapper)
            self.assertFalse(client.peek("slots", "file").admitted)
            body.close()
            self.assertTrue(body.filelike.closed)
            self.assertTrue(client.peek("slots", "file").admitted)
