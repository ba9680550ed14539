"""The shop of tests/e2e/audit, with FastAPI, Flask, or Django under ASGI or WSGI. Each route is an application."""

import asyncio
import json
import os
import sys
import time

from brigade import AsyncClient, Client, Limit

framework, port, nodes, *routes = sys.argv[1:]
patience = {"timeout_ms": int(os.environ["TIMEOUT_MS"])} if "TIMEOUT_MS" in os.environ else {}
client = (AsyncClient if framework == "fastapi" else Client)(nodes, **patience)
told = {}
urlpatterns = []


def query_of(request):
    return getattr(request, {"fastapi": "query_params", "flask": "args"}.get(framework, "GET"))


def options(route):
    def limit(name, kind=None):
        return Limit(name, lambda request: query_of(request)["key"],
                     cost=(lambda request: int(query_of(request)["cost"])) if kind else 1,
                     used=(lambda request: told.get(query_of(request)["call"])) if kind == "reserved" else None)

    return {"client": client, "limits": [limit(*part.split("-")) for part in route[1:].split("/")]}


class Work:
    def __init__(self, request):
        self.query = query_of(request)
        self.seconds, self.words = int(self.query["ms"]) / 1000, int(self.query["words"])
        os.write(1, f"{self.query['call']}\n".encode())

    def tell(self, step):
        if "used" in self.query:
            used = told[self.query["call"]] = step * int(self.query.get("used", 0))
            os.write(1, f"{self.query['call']} {used}\n".encode())

    def end(self):
        """Returns the status."""
        if self.query["end"] == "throw":
            raise RuntimeError("on purpose")
        return 422 if self.query["end"] == "reject" else 200

    def steps(self):
        for step in range(1, max(self.words, 1) + 1):
            time.sleep(self.seconds)
            self.tell(step)
            yield "word\n"
        self.end()

    async def async_steps(self):
        for step in range(1, max(self.words, 1) + 1):
            await asyncio.sleep(self.seconds)
            self.tell(step)
            yield "word\n"
        self.end()


def with_fastapi(route):
    from brigade.fastapi import RateLimit
    from fastapi import FastAPI, Request, responses
    app = FastAPI()
    app.add_middleware(RateLimit, **options(route))

    @app.get(route)
    async def serve(request: Request):
        if (work := Work(request)).words:
            return responses.StreamingResponse(work.async_steps())
        return responses.Response(await anext(work.async_steps()), work.end())

    return app


def with_flask(route):
    import flask
    from brigade.flask import RateLimit
    app = flask.Flask(__name__)
    RateLimit(app, **options(route))

    @app.get(route)
    def serve():
        work = Work(flask.request)
        return work.steps() if work.words else (next(work.steps()), work.end())

    return app


def with_django(route):
    from django import http, urls
    from django.conf import settings
    from django.core import asgi, wsgi

    def serve(request):
        if (work := Work(request)).words:
            return http.StreamingHttpResponse(work.async_steps() if framework == "django-asgi" else work.steps())
        return http.HttpResponse(next(work.steps()), status=work.end())

    if not settings.configured:
        settings.configure(ROOT_URLCONF=__name__, ALLOWED_HOSTS=["*"], MIDDLEWARE=["brigade.django.RateLimit"])
    settings.BRIGADE = options(route)
    urlpatterns.append(urls.path(route[1:], serve))
    return asgi.get_asgi_application() if framework == "django-asgi" else wsgi.get_wsgi_application()


apps = {route: {"fastapi": with_fastapi, "flask": with_flask}.get(framework, with_django)(route) for route in routes}
if "ADAPTER" in os.environ:  # as a function of audit_functions.py
    from mangum import Mangum
    asyncio.set_event_loop(asyncio.new_event_loop())
    for event in map(json.loads, sys.stdin):
        os.write(int(os.environ["RESULTS"]), f"{json.dumps(Mangum(apps[event['rawPath']])(event, None))}\n".encode())
elif framework in ("fastapi", "django-asgi"):
    import uvicorn
    uvicorn.run(lambda scope, *rest: apps[scope["path"]](scope, *rest), port=int(port), interface="asgi3", lifespan="off",
                log_level="critical")
else:
    import werkzeug
    werkzeug.run_simple("127.0.0.1", int(port), lambda environ, start: apps[environ["PATH_INFO"]](environ, start), threaded=True)
