"""What Django bills under ASGI when its visitor leaves, and with REST Framework's tokens. Run by tests/e2e/client_adapters."""

import asyncio
import contextvars
import gc
import itertools
import os
import pathlib
import re
import unittest
from unittest import mock

import django.conf
import django.core.asgi
import django.core.management
import django.test
import django.views
from asgiref.sync import markcoroutinefunction
from brigade import Client, Limit, _django_visits
from brigade._route_limits import Reserving
from brigade.django import RateLimit, RouteLimit
from django import http, urls

NODE = os.environ["TEST_NODE"]
BURST, ESTIMATE = 10, 5  # of the limit `shared`
KEYS = (f"django{number}" for number in itertools.count())
LANGUAGE = contextvars.ContextVar("language", default=None)
OURS = "brigade.django.RateLimit"


async def leave_at(request, point):
    """Returns once Django has acted on the visitor's leaving."""
    if request.scope["leaves"] == point:
        request.scope["leave"].set()
        await request.scope["left"].wait()
        for _ in range(20):
            await asyncio.sleep(0)


def leave_in_thread(request, point):
    asyncio.run_coroutine_threadsafe(leave_at(request, point), request.scope["loop"]).result()


class AsyncMiddleware:
    sync_capable, async_capable = False, True

    def __init__(self, get_response):
        self.get_response = get_response
        markcoroutinefunction(self)

    async def __call__(self, request):
        await leave_at(request, "before the router")
        response = await self.get_response(request)
        await leave_at(request, "after the view")
        return response

    async def process_view(self, request, *_):
        await leave_at(request, "before the view")


class SyncMiddleware:
    def __init__(self, get_response):
        self.get_response = get_response

    def __call__(self, request):
        leave_in_thread(request, "before the router")
        response = self.get_response(request)
        leave_in_thread(request, "after the view")
        return response

    def process_view(self, request, *_):
        leave_in_thread(request, "before the view")


def outermost(get_response):
    async def hold(request):
        response = await get_response(request)
        request.scope["log"].append(LANGUAGE.get())
        await leave_at(request, "after the limiter")
        return response
    return hold


outermost.sync_capable, outermost.async_capable = False, True


def answer(request, end):
    request.scope["log"].append("served")
    LANGUAGE.set("de")
    if end == "missing":
        raise http.Http404
    if end == "told":
        request.used = 2
    return http.StreamingHttpResponse(["word"]) if end == "stream" else http.HttpResponse(status=422 if end == "rejected" else 200)


def sync_view(request, end):
    leave_in_thread(request, "in the view")
    return answer(request, end)


async def async_view(request, end):
    return answer(request, end)


async def endless_view(request):
    try:
        await leave_at(request, "in the view")
        await asyncio.sleep(60)
    except asyncio.CancelledError:
        request.scope["log"].append("cancelled")
        request.used = 1
        raise


class WithOwnHook(RateLimit):
    def process_view(self, *_):
        return None


urlpatterns = [urls.path("sync/<end>", sync_view), urls.path("async/<end>", async_view), urls.path("endless", endless_view),
               urls.path("paid", lambda _: http.HttpResponse("paid"))]
CHAINS = ([f"{__name__}.AsyncMiddleware"], [f"{__name__}.SyncMiddleware"], [f"{__name__}.SyncMiddleware", OURS])


class DjangoTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        django.conf.settings.configure(
            ROOT_URLCONF=__name__, LOGGING_CONFIG=None, ALLOWED_HOSTS=["*"],
            INSTALLED_APPS=["django.contrib.auth", "django.contrib.contenttypes", "rest_framework.authtoken"],
            DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}})
        django.setup()
        cls.client = cls.enterClassContext(Client(NODE, timeout_ms=60_000))

    def test_a_route_limit_takes_no_class_and_no_included_routes(self):
        with mock.patch.object(Reserving, "is_on", Reserving.is_on):
            for routes in (django.views.View, urls.include(urlpatterns)):
                self.assertRaisesRegex(TypeError, "view function", RouteLimit(self.client, "two"), routes)

    def visit(self, inner, path, leaves):
        """Returns what was charged, and the log."""
        key, log = next(KEYS), []

        async def run(app):
            incoming, leave, left = [{"type": "http.request"}], asyncio.Event(), asyncio.Event()

            async def receive():
                if incoming:
                    return incoming.pop()
                await leave.wait()
                left.set()
                return {"type": "http.disconnect"}

            async def send(_):
                pass

            await app({"type": "http", "method": "GET", "path": path, "headers": [], "leaves": leaves, "leave": leave, "left": left,
                       "log": log, "loop": asyncio.get_running_loop()}, receive, send)

        limits = [Limit("shared", lambda _: key, ESTIMATE, used=lambda request: getattr(request, "used", None))]
        limits += [] if OURS in inner else [Limit("slots", lambda _: key)]
        with django.test.override_settings(MIDDLEWARE=[f"{__name__}.outermost", OURS, *inner],
                                           BRIGADE={"client": self.client, "limits": limits}):
            asyncio.run(run(django.core.asgi.get_asgi_application()))
        self.assertTrue(self.client.peek("slots", key).admitted)
        return (BURST - self.client.peek("shared", key).remaining) / (1 + inner.count(OURS)), log

    def test_an_admitted_request_reaches_its_view_and_is_billed_by_its_answer(self):
        points = ("before the router", "before the view", "in the view", "after the view")
        costs = {"told": 2, "untold": ESTIMATE, "stream": ESTIMATE, "rejected": 0, "missing": 0}
        for inner, kind, leaves, end in itertools.product(CHAINS, ("sync", "async"), points, costs):
            if (kind, leaves) != ("async", "in the view"):
                with self.subTest(inner=inner, kind=kind, leaves=leaves, end=end):
                    self.assertEqual(self.visit(inner, f"/{kind}/{end}", leaves), (costs[end], ["served"]))

    def test_an_async_view_is_still_cancelled(self):
        for inner, leaves in itertools.product(CHAINS, ("before the router", "before the view", "in the view")):
            with self.subTest(inner=inner, leaves=leaves):
                self.assertEqual(self.visit(inner, "/endless", leaves), (1, ["cancelled"]))

    def test_a_django_without_the_private_hook_cancels_as_usual(self):
        uncached = _django_visits.watch_async_views.__wrapped__
        with mock.patch.multiple(_django_visits, ASGIHandler=object, watch_async_views=uncached):
            self.assertEqual(self.visit([], "/sync/told", None), (2, ["served", "de"]))
            self.assertEqual(self.visit([], "/endless", "in the view")[1], ["cancelled"])

    def test_an_outer_middleware_sees_the_context_that_the_view_has_set(self):
        for path in ("/sync/told", "/async/told"):
            self.assertEqual(self.visit([], path, None), (2, ["served", "de"]))

    def test_a_stream_that_is_dropped_unread_is_settled_without_the_collector(self):
        gc.disable()
        self.addCleanup(gc.enable)
        self.assertEqual(self.visit([], "/sync/stream", "after the limiter")[0], ESTIMATE)

    def test_a_subclass_with_its_own_process_view_counts_preflights(self):
        key, headers = next(KEYS), {"Origin": "https://app.example", "Access-Control-Request-Method": "GET"}
        with django.test.override_settings(MIDDLEWARE=[f"{__name__}.WithOwnHook"],
                                           BRIGADE={"client": self.client, "limit": "two", "key": lambda _: key}):
            self.assertEqual([django.test.Client().options("/paid", headers=headers).status_code for _ in range(3)], [200, 200, 204])

    def test_the_example_for_rest_framework_gives_each_user_a_bucket(self):
        from django.contrib.auth.models import User
        from rest_framework import authentication, decorators, response
        from rest_framework.authtoken.models import Token

        @decorators.api_view(["POST"])
        @decorators.authentication_classes([authentication.TokenAuthentication])
        def echo(request):
            return response.Response([request.user.username, request.data])

        def post(token):
            return django.test.Client().post("/echo", [1], "application/json", headers={"Authorization": token})

        readme = (pathlib.Path(__file__).resolve().parents[3] / "clients/python/README.md").read_text()
        exec(re.search(r"# token_users.py\n(.*?)```", readme, re.DOTALL)[1], globals())  # noqa: S102
        urlpatterns.append(urls.path("echo", echo))
        django.core.management.call_command("migrate", verbosity=0)
        with django.test.override_settings(MIDDLEWARE=[f"{__name__}.authenticate", OURS],
                                           BRIGADE={"client": self.client, "limit": "two", "key": lambda request: request.customer}):
            for name in ("ann", "bob"):
                token = Token.objects.create(user=User.objects.create(username=name))
                replies = [post(f"Token {token.key}") for _ in range(3)]
                self.assertEqual(([reply.status_code for reply in replies], replies[0].json()), ([200, 200, 429], [name, [1]]))
            self.assertEqual([post(token).status_code for token in ("", "Token guessed")], [401, 401])
