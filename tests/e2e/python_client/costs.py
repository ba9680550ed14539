"""One site whose handler reports costs, fails or streams as its query says, in each framework. With ROUTE set, /once has a route limit."""

import os
import time

import brigade
from brigade import AsyncClient, Client, Limit, _renewals

_renewals.INTERVAL = float(os.environ.get("INTERVAL", _renewals.INTERVAL))
ROUTE = os.environ.get("ROUTE")
urlpatterns = []


def visitor(request):
    return request.headers.get("x-user")


def options(kind):
    limits = [Limit("quick", visitor), Limit("window", visitor), Limit("quota", visitor), Limit("bill", visitor),
              Limit("words", visitor, cost=10, reserve=True, suffix="-words"), Limit("money", visitor, cost=60, reserve=True, headers=False)]
    return {"client": kind(os.environ["NODES"], timeout_ms=60_000), "limits": limits, "x_ratelimit": os.environ.get("X_RATELIMIT") or True}


def words(request, query):
    """It goes on until the file `until` exists."""
    if "early" in query:
        raise RuntimeError("on purpose")
    yield "word"
    while "until" in query and not os.path.exists(query["until"]):
        time.sleep(0.02)
    if "last" in query:
        brigade.set_used(request, "words", int(query["last"]))
    if "breaks" in query:
        raise RuntimeError("on purpose")


def work(request, query):
    """The body, status and headers."""
    brigade.set_used(request, "money", 1)
    brigade.set_used(request, "bill", 7)  # it has a fixed cost
    if "used" in query:
        brigade.set_used(request, "words", int(query["used"]))
    if "throws" in query:
        raise RuntimeError("on purpose")
    theirs = {"X-RateLimit-Limit": "5000", "X-RateLimit-Remaining": query["theirs"]} if "theirs" in query else {}
    return words(request, query), int(query.get("status", 200)), theirs


def failing_page(_request, _decisions):
    raise RuntimeError("on purpose")


def fastapi_site():
    from brigade.fastapi import RateLimit, RouteLimit
    from fastapi import Depends, FastAPI, responses
    app, given = FastAPI(), options(AsyncClient)
    app.add_middleware(RateLimit, **given)
    app.add_route("/", lambda request: responses.StreamingResponse(*work(request, request.query_params)))
    if ROUTE:
        app.get("/once", dependencies=[Depends(RouteLimit(given["client"], "once", visitor, refusal=failing_page))])(lambda: "ok")
    return app


def flask_site():
    from brigade.flask import RateLimit, RouteLimit
    from flask import Flask, request
    app, given = Flask(__name__), options(Client)
    RateLimit(app, **given)
    app.add_url_rule("/", "work", lambda: work(request._get_current_object(), request.args))
    if ROUTE:
        app.add_url_rule("/once", "once", RouteLimit(given["client"], "once", visitor, refusal=failing_page)(lambda: "ok"))
    return app


def django_site(server="wsgi"):
    from django import http, urls
    from django.conf import settings
    from django.core import asgi, wsgi

    def view(request):
        body, status, headers = work(request, request.GET)
        return http.StreamingHttpResponse(body, status=status, headers=headers)

    settings.configure(ROOT_URLCONF=__name__, ALLOWED_HOSTS=["*"], MIDDLEWARE=["brigade.django.RateLimit"], BRIGADE=options(Client))
    urlpatterns.append(urls.path("", view))
    if ROUTE:
        from brigade.django import RouteLimit
        urlpatterns.append(urls.path("once", RouteLimit(settings.BRIGADE["client"], "once", visitor, refusal=failing_page)(lambda _: http.HttpResponse())))
    return wsgi.get_wsgi_application() if server == "wsgi" else asgi.get_asgi_application()


def django_asgi_site():
    return django_site("asgi")


def unclosed_django_site():
    site = django_site()
    return lambda environ, start_response: list(site(environ, start_response))
