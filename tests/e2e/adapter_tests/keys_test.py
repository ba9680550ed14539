"""Keys and costs of the Python client and its middlewares. Run by tests/e2e/client_adapters."""

import asyncio
import collections
import dataclasses
import datetime
import decimal
import fractions
import ipaddress
import json
import os
import unittest
import uuid

import brigade.fastapi
import brigade.flask
import fastapi
import flask
import pydantic
from brigade import AsyncClient, Client, RequestError
from werkzeug.local import LocalProxy

NODE = os.environ["TEST_NODE"]
PATIENT = {"timeout_ms": 60_000}


class Named:
    def __init__(self, name):
        self.name = name

    def __str__(self):
        return self.name


class ClientTest(unittest.TestCase):
    def setUp(self):
        self.client = self.enterContext(Client(NODE, **PATIENT))

    def test_spends_what_the_other_languages_spend(self):
        for key in (b"\xff\xfe", "é" * 40_000):
            self.assertTrue(self.client.acquire("shared", key).admitted)
        for i, cost in enumerate(json.loads(os.environ["TEST_COSTS"])):
            self.assertTrue(self.client.acquire("costs", f"python/acquire/{i}", cost=cost).admitted)
            self.assertTrue(self.client.acquire("costs", f"python/charge/{i}", cost=cost, charge=True).admitted)
            reserved = self.client.acquire("costs", f"python/settle/{i}", cost=5.5 + 1e-8, reserve=True)
            self.assertTrue(self.client.settle(reserved, cost).settled)

    def test_other_number_types_are_costs(self):
        for cost in (decimal.Decimal("1E-7"), decimal.Decimal("0.25"), fractions.Fraction(1, 3), -0.0):
            self.assertTrue(self.client.peek("two", "python numbers", cost=cost).admitted)
        self.assertEqual(self.client.throttle("python floats", 4.0, 5.0, 3600.0, 2.0).remaining, 3)

    def test_invalid_costs_are_errors(self):
        for cost in (-1, -0.5, -1e-9, float("nan"), float("inf"), 1e13, True):
            with self.subTest(cost=cost), self.assertRaisesRegex(RequestError, "COST"):
                self.client.acquire("two", "python invalid", cost=cost)

    def test_a_key_has_the_bucket_of_its_text(self):
        one = uuid.uuid4()
        for key, text in ((b"py-bytes", "py-bytes"), (bytearray(b"py-array"), "py-array"), (4711, "4711"), (one, str(one)),
                          (ipaddress.ip_address("192.0.2.1"), "192.0.2.1"), (Named("py-named"), "py-named"),
                          (("py", 1), "('py', 1)"), (LocalProxy(lambda: Named("py-proxy")), "py-proxy")):
            self.client.acquire("two", key)
            self.assertEqual(self.client.peek("two", text).remaining, 1, text)

    def test_a_record_is_no_key_and_its_error_names_only_the_type(self):
        model, row = pydantic.create_model("Model", hash=str), dataclasses.make_dataclass("Row", ["hash"])
        named = dataclasses.make_dataclass("User", ["hash"], namespace={"__str__": lambda _: "ann"})  # a tuple shows its repr()
        for key in (uuid.uuid4(), ipaddress.ip_address("::1"), Named("YQ=="), Named("CN=ann"), named("secret"), 1.5, "name={a: 1}",
                    ("a", 1, None, uuid.uuid4(), datetime.timedelta(days=1))):
            self.assertTrue(self.client.peek("two", key).admitted)
        for key, kind in ((model(hash="secret"), "Model"), (("a", row("secret")), "Row"), ({"hash": "secret"}, "dict"), ({"secret"}, "set"),
                          (("a", named("secret")), "User"), (("a", Named("secret")), "Named"), (Named('{"hash": "secret"}'), "Named"),
                          (collections.namedtuple("Claims", "hash")("secret"), "Claims"), (LocalProxy(lambda: row("secret")), "Row")):
            with self.subTest(kind), self.assertRaisesRegex(TypeError, f"a {kind} object is not a key") as raised:
                self.client.acquire("two", key)
            self.assertNotIn("secret", str(raised.exception))

    def test_objects_without_text_are_no_keys(self):
        coroutine = asyncio.sleep(0)
        self.addCleanup(coroutine.close)
        for key in (object(), coroutine, lambda: 1, (i for i in ()), self.setUp, ("a", [object()])):
            with self.subTest(key=key):
                self.assertRaises(TypeError, self.client.acquire, "two", key)
                self.assertRaises(TypeError, self.client.acquire, "two", "a", id=key)
                self.assertRaises(TypeError, self.client.throttle, key, 1, 1, 1)


class MiddlewareTests:
    """statuses(keys) sends one request for each key, through a middleware whose key function returns that key."""

    def test_async_key_function_is_awaited(self):
        keys = [f"{self.name} async {i}" for i in (1, 1, 1, 2, 3, 4)]
        self.assertEqual(self.statuses(keys, awaited=True), [200, 200, 429, 200, 200, 200])

    def test_odd_keys_are_limited(self):
        name = self.name
        for key in (name + "x" * 300_000, name + "x" * 300_001, name + "\ud800", name + "\udcff", name.encode() + b"\xfe"):
            self.assertEqual(self.statuses([key] * 3), [200, 200, 429], ascii(key[-10:]))

    def test_empty_keys_share_a_bucket(self):
        for awaited in (False, True):
            self.assertEqual(self.statuses([None, None, None, "", b"", Named("")], awaited)[2:], [429] * 4)

    def test_forbidden_key_is_refused(self):
        keys = [f"eu:{self.name}", f"eu:{self.name}" + "x" * 70_000, "us:1", b"\xff", None]
        with self.assertLogs("brigade"):
            self.assertEqual(self.statuses(keys, token=os.environ["TEST_EU_TOKEN"]), [200, 200, 429, 429, 429])

    def test_object_without_text_is_an_error(self):
        for key in (object(), {"sub": "ann"}):
            self.assertRaisesRegex(TypeError, "not a key", self.statuses, [key])


def key_function(keys, awaited):
    left = iter(keys)

    async def later(_):
        await asyncio.sleep(0)
        return next(left)
    return later if awaited else lambda _: next(left)


class FlaskTest(MiddlewareTests, unittest.TestCase):
    name = "flask"

    def statuses(self, keys, awaited=False, **options):
        app = flask.Flask("shop")
        app.testing = True
        app.get("/")(lambda: "hello")
        with Client(NODE, **PATIENT, **options) as client:
            brigade.flask.RateLimit(app, client=client, limit="two", key=key_function(keys, awaited))
            return [app.test_client().get("/").status_code for _ in keys]


class FastApiTest(MiddlewareTests, unittest.TestCase):
    name = "fastapi"

    def statuses(self, keys, awaited=False, **options):
        sent = []

        async def send(message):
            sent.append(message)

        async def visit():
            app = fastapi.FastAPI()
            app.get("/")(lambda: "hello")
            async with AsyncClient(NODE, **PATIENT, **options) as client:
                app.add_middleware(brigade.fastapi.RateLimit, client=client, limit="two", key=key_function(keys, awaited))
                for _ in keys:
                    await app({"type": "http", "method": "GET", "path": "/", "query_string": b"", "headers": []}, None, send)

        asyncio.run(visit())
        return [message["status"] for message in sent if "status" in message]
