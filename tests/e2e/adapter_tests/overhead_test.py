"""A server that is short of CPU must still be able to refuse. These count the work of a call, and measure no time."""

import asyncio
import os
import re
import sys
import unittest
from unittest import mock

import fastapi
from brigade import AsyncClient
from brigade._asgi_arrivals import asgi_route
from brigade._resp import Failure, decode, encode
from starlette.routing import Match, Route


def site(count):
    app, included = fastapi.FastAPI(), fastapi.APIRouter(prefix="/v1")
    for number in range(count):
        included.get(f"/kind{number}/{{name}}")(lambda: None)
    included.get("/users/{name}")(lambda: None)
    app.include_router(included)
    return app


def route_of(app, path):
    return asgi_route(app, {"type": "http", "method": "GET", "path": path, "headers": []}, path)


def calls_of(work):
    events = []
    sys.setprofile(lambda _frame, event, _argument: events.append(event))
    try:
        work()
    finally:
        sys.setprofile(None)
    return events.count("call")


class Routes(unittest.TestCase):
    @mock.patch("time.monotonic", lambda: 0.0)
    def test_other_routes_cost_no_calls(self):
        def cost(app):
            self.assertEqual(route_of(app, "/v1/users/ann"), "GET /v1/users/{name}")
            return calls_of(lambda: route_of(app, "/v1/users/bob"))

        self.assertEqual(cost(site(200)), cost(site(1)))

    def test_a_new_route_is_found(self):
        self.assertEqual(route_of(app := site(1), "/new"), "*")
        app.get("/new")(lambda: None)
        self.assertEqual(route_of(app, "/new"), "GET /new")

    def test_a_route_that_matches_in_its_own_way_is_asked(self):
        class Anything(Route):
            def matches(self, _scope):
                return Match.FULL, {}

        app, careless = site(1), Route("/any-case", lambda _: None)
        careless.path_regex = re.compile(careless.path_regex.pattern, re.IGNORECASE)
        app.router.routes += [careless, Anything("/rest", lambda _: None)]
        self.assertEqual([route_of(app, path) for path in ("/ANY-CASE", "/other")], ["GET /any-case", "GET /rest"])


class Timers(unittest.IsolatedAsyncioTestCase):
    async def test_a_lone_call_leaves_none_to_wake_the_loop(self):
        loop, timers = asyncio.get_running_loop(), []

        def call_later(seconds, callback, *arguments):
            timers.append(timer := loop.call_at(loop.time() + max(seconds, 60), callback, *arguments))
            return timer

        async with AsyncClient(os.environ["TEST_NODE"], timeout_ms=60_000) as client:
            with mock.patch.object(loop, "call_later", call_later):
                self.assertTrue((await client.peek("two", "lone")).decided)
            self.assertEqual({timer.cancelled() for timer in timers}, {True})


class Protocol(unittest.TestCase):
    def test_an_answer_is_read_only_when_it_is_whole(self):
        data = b"*6\r\n:-12\r\n$-1\r\n*2\r\n:0\r\n$4\r\n\r\n\xc3\xa9\r\n+OK\r\n-ERR no\r\n$2\r\n:1\r\n"
        self.assertEqual({decode(data[:end]) for end in range(1, len(data))}, {None})
        answer, end = decode(b":1\r\n" + data + b":2", 4)
        self.assertEqual((answer, end), ([-12, None, [0, "\r\né"], "OK", "ERR no", ":1"], 4 + len(data)))
        self.assertIsInstance(answer[4], Failure)

    def test_any_word_is_written_by_its_bytes(self):
        self.assertEqual(decode(encode(["KEY", b"KEY", "é", "", 1, True, [1]]))[0], ["KEY", "KEY", "é", "", "1", "True", "[1]"])
