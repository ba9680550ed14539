"""The adapter for Flask-Limiter and `limits`. Run by tests/e2e/client_adapters."""

import os
import socket
import time
import unittest
import uuid

import brigade.flask_limiter
import flask
import flask_limiter
import limits

NODE, CLOSED = os.environ["TEST_NODE"], os.environ["TEST_CLOSED"]


class Shop:
    """An app with one limited route, and buckets that no other test uses."""

    def __init__(self, limit, *, at=NODE, key=lambda: "me", route=None, storage=None, **options):
        self.app = flask.Flask("shop")
        options = {"strategy": "brigade", "key_prefix": str(uuid.uuid4()), "headers_enabled": True, **options}
        self.limiter = flask_limiter.Limiter(key, app=self.app, storage_uri=f"brigade://{at}",
                                             storage_options={"timeout_ms": 60_000, **(storage or {})}, **options)
        self.app.get("/")(self.limiter.limit(limit, **(route or {}))(lambda: "hello"))

    def get(self):
        return self.app.test_client().get("/")

    def statuses(self, count):
        return [self.get().status_code for _ in range(count)]


class LimitsTest(unittest.TestCase):
    def test_zero_refuses(self):
        for options in ({}, {"swallow_errors": True}, {"in_memory_fallback_enabled": True}):
            shop = Shop("0 per day", **options)
            self.assertEqual(shop.statuses(2), [429, 429])
            self.assertGreater(int(shop.get().headers["Retry-After"]), 80_000)

    def test_huge_amounts_and_windows(self):
        self.assertEqual(Shop(f"{10**20} per second").statuses(2), [200, 200])
        self.assertEqual(Shop(f"{10**15} per year", route={"cost": 4 * 10**14}).statuses(3), [200, 200, 429])
        self.assertEqual(Shop("2 per 1000 years").statuses(3), [200, 200, 429])

    def test_keeps_the_bucket_of_earlier_releases(self):
        shop = Shop("5 per hour", key_prefix="old")
        shop.get()
        self.assertEqual(shop.limiter.storage.client.throttle("LIMITER/old/me/<lambda>/5/1/hour", 4, 5, 3600, 0).remaining, 4)

    def test_a_rate_counts_in_its_declared_sliding_window(self):
        storage = {"declared": {"2/day": "sliding"}}
        shop, other = Shop("2 per day", storage=storage), Shop("1 per hour", storage=storage)
        self.assertEqual(shop.get().headers["X-RateLimit-Remaining"], "1")
        self.assertEqual(shop.statuses(2), [200, 429])
        self.assertGreater(int(shop.get().headers["Retry-After"]), 80_000)  # a bucket has a token in half that time
        self.assertEqual(other.statuses(2), [200, 429])

    def test_mistakes_in_declared(self):
        with self.assertLogs("brigade") as logs:
            Shop("2 per day", storage={"declared": {"2/day": "typo"}}, swallow_errors=True).get()
        self.assertIn("typo", "".join(logs.output))
        self.assertEqual(Shop("2 per day", storage={"declared": {"2/day": "shared"}}).get().headers["X-RateLimit-Remaining"], "2")

    def test_any_cost_gets_an_answer(self):
        for cost in (10**30, -1, float("inf"), float("nan")):
            shop = Shop("2 per day", route={"cost": lambda cost=cost: cost}, swallow_errors=True)
            self.assertEqual(shop.statuses(1), [429], cost)
        self.assertEqual(Shop("4 per day", route={"cost": 2.0}).statuses(3), [200, 200, 429])
        with self.assertLogs("brigade") as logs:
            self.assertEqual(Shop("4 per day", route={"cost": 1.5}).statuses(3), [200, 200, 429])
        self.assertRegex("".join(logs.output), "cost .* rounded up")

    def test_deduct_when_and_meta_limits(self):
        self.assertEqual(Shop("2 per day", route={"deduct_when": lambda _: True}).statuses(3), [200, 200, 429])
        self.assertEqual(Shop("2 per day", route={"deduct_when": lambda _: False}).statuses(3), [200, 200, 200])
        shop = Shop("1 per day", meta_limits=["1 per hour"], key=lambda: "meta")
        self.assertEqual(shop.statuses(2), [200, 429])
        self.assertIn("1 per 1 hour", shop.get().text)


class KeysTest(unittest.TestCase):
    def test_odd_keys_are_limited(self):
        for key in ("x" * 300_000, "\ud800", "é".encode()):
            self.assertEqual(Shop("2 per day", key=lambda key=key: key, swallow_errors=True).statuses(3), [200, 200, 429])

    def test_bytes_need_not_be_utf8(self):
        strategy = Shop("1 per day").limiter.limiter  # Flask-Limiter itself decodes the result of key_func
        hits = [strategy.hit(limits.parse("1 per day"), key) for key in (b"\xff", b"\xff", b"\xfe")]
        self.assertEqual(hits, [True, False, True])

    def test_async_key_func_is_awaited(self):
        async def visitor():
            return flask.request.args["who"]
        client = Shop("1 per day", key=visitor).app.test_client()
        self.assertEqual([client.get(f"/?who={who}").status_code for who in "aabc"], [200, 429, 200, 200])

    def test_object_without_text_is_an_error(self):
        shop = Shop("1 per day", key=object)
        shop.app.testing = True
        self.assertRaisesRegex(TypeError, "not a key", shop.get)

    def test_a_record_is_refused_if_its_error_would_be_swallowed(self):
        with self.assertLogs("brigade") as logs:
            self.assertEqual(Shop("1 per day", key=lambda: {"sub": "ann"}, swallow_errors=True).statuses(1), [429])
        self.assertIn("dict", logs.output[0])

    def test_password_of_the_uri_is_the_token(self):
        shop = Shop("1 per day", at=f":{os.environ['TEST_EU_TOKEN']}@{NODE}", swallow_errors=True)
        with self.assertLogs("brigade"):
            self.assertEqual(shop.statuses(1), [429])  # that user may not use the key
        self.assertTrue(shop.limiter.storage.check())


class FallbackTest(unittest.TestCase):
    def test_without_fallback_swallow_errors_decides_unless_undecided_is_set(self):
        for swallows, storage, status in ((False, {}, 500), (True, {}, 200), (False, {"undecided": "admit"}, 200), (True, {"undecided": "refuse"}, 429)):
            self.assertEqual(Shop("2 per day", at=CLOSED, swallow_errors=swallows, storage=storage).statuses(3), [status] * 3)

    def test_waits_as_long_as_an_election_takes(self):
        with socket.create_server(("127.0.0.1", 0)) as silent:
            storage, begun = limits.storage.storage_from_string(f"brigade://127.0.0.1:{silent.getsockname()[1]}"), time.monotonic()
            self.assertRaises(ConnectionError, brigade.flask_limiter.BrigadeStrategy(storage).hit, limits.parse("1/day"), "me")
            self.assertGreater(time.monotonic() - begun, 2)

    def test_fallback_keeps_the_limits_of_routes(self):
        for route in ({}, {"deduct_when": lambda _: True}):
            shop = Shop("2 per day", at=CLOSED, route=route, in_memory_fallback_enabled=True)
            self.assertEqual(shop.statuses(4), [200, 200, 429, 429])

    def test_fallback_limits_replace_those_of_routes(self):
        self.assertEqual(Shop("9 per day", at=CLOSED, in_memory_fallback=["1 per day"]).statuses(3), [200, 429, 429])

    def test_goes_back_to_brigade(self):
        shop = Shop("1 per day", at=CLOSED, in_memory_fallback_enabled=True)
        self.assertEqual(shop.statuses(2), [200, 429])
        shop.limiter.storage.client = brigade.Client(NODE, timeout_ms=60_000)
        for _ in range(600):
            if shop.statuses(1) == [200]:  # Brigade's bucket is still full
                return
            time.sleep(0.1)
        self.fail("the fallback never ended")

    def test_the_error_may_be_wrapped(self):
        for wrap, raised in ((False, ConnectionError), (True, limits.errors.StorageError)):
            storage = limits.storage.storage_from_string(f"brigade://{CLOSED}", wrap_exceptions=wrap)
            self.assertRaises(raised, brigade.flask_limiter.BrigadeStrategy(storage).hit, limits.parse("1/day"), "me")


class WarningsTest(unittest.TestCase):
    def test_names_an_unknown_storage_option(self):
        with self.assertLogs("brigade") as logs:
            Shop("1 per day", storage={"socket_connect_timeout": 30})
        self.assertIn("socket_connect_timeout", logs.output[0])

    def test_names_a_wrong_strategy_whose_errors_are_swallowed(self):
        with self.assertLogs("brigade") as logs:
            self.assertEqual(Shop("1 per day", strategy="fixed-window", swallow_errors=True).statuses(1), [429])
            self.assertEqual(Shop("1 per day", strategy="fixed-window").statuses(1), [500])
        self.assertIn("strategy", logs.output[0])

    def test_says_nothing_otherwise(self):
        with self.assertNoLogs("brigade"):
            Shop("1 per day", in_memory_fallback_enabled=True).statuses(2)
