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
from brigade import AsyncClient, Client, Limit
from starlette.requests import ClientDisconnect

NODE = os.environ["TEST_NODE"]
PATIENT = {"timeout_ms": 60_000}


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


class FastApiTest(unittest.TestCase):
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

    def test_a_mock_of_the_client_admits_a_request_without_a_key(self):
        app, client = flask.Flask("shop"), mock.MagicMock()
        app.get("/")(lambda: "hello")
        client.acquire_all.return_value.admitted = True
        brigade.flask.RateLimit(app, client=client, limits=[Limit("two", lambda _: None)])
        self.assertEqual(app.test_client().get("/").text, "hello")

    def test_flask_counts_no_preflight_that_it_answers_itself(self):
        app = flask.Flask("shop")
        app.get("/")(lambda: "hello")
        preflight = {"Origin": "https://app.example", "Access-Control-Request-Method": "GET"}
        with Client(NODE, **PATIENT) as client:
            brigade.flask.RateLimit(app, client=client, limit="two", key=lambda _: "preflights")
            self.assertEqual([app.test_client().options("/", headers=preflight).status_code for _ in range(3)], [200] * 3)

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
