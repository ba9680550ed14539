"""One site with limits beside its routes, in each framework. With OUTER set, a middleware with quotas comes before them."""

import os

from brigade import AsyncClient, Client, Limit


def visitor(request):
    return request.headers.get("x-user")


def connect(kind):
    return kind(os.environ["NODES"], timeout_ms=60_000, local_rates={"once": "1/d"})


def work(key):
    return {"limits": [Limit("slot", key), Limit("work", key, cost=10, used=lambda request: int(request.headers["x-used"]))]}


OUTER = os.environ["OUTER"] and [*(Limit(name, visitor) for name in ("quick", "quota", "bill")), Limit("words", visitor, cost=5, used=lambda _: 1)]
OWN_BODY = {"refusal": lambda _, decisions: {"limit": decisions.refused_by}}


def fastapi_site():
    from brigade.fastapi import RateLimit, RouteLimit, RouteLimits
    from fastapi import APIRouter, Depends, FastAPI, HTTPException, Request, Response
    from fastapi.responses import StreamingResponse

    def user(request: Request):
        if visitor(request) == "nobody":
            raise HTTPException(401)
        return visitor(request)

    app, client = FastAPI(), connect(AsyncClient)
    app.add_middleware(RateLimit, client=client, limits=OUTER) if OUTER else app.add_middleware(RouteLimits)
    app.get("/once", dependencies=[Depends(RouteLimit(client, "once", Depends(user), **OWN_BODY))])(lambda: Response("ok"))
    router = APIRouter(dependencies=[Depends(RouteLimit(client, **work(Depends(user))))])

    @router.get("/work/{how}")
    async def worker(how: str):
        if how == "missing":
            raise HTTPException(404)
        return {"plain": "ok", "stream": StreamingResponse(iter("ok"))}[how]

    @router.get("/numbered", dependencies=[Depends(RouteLimit(client, "once", Depends(user)))])
    async def numbered(number: int):
        return number

    app.include_router(router)
    return app


def flask_site():
    from brigade.flask import RateLimit, RouteLimit
    from flask import Flask, abort, request

    app, client = Flask(__name__), connect(Client)
    if OUTER:
        RateLimit(app, client, limits=OUTER)
    once = RouteLimit(client, "once", visitor, **OWN_BODY)(lambda: "ok")
    app.get("/once")(lambda: abort(401) if visitor(request) == "nobody" else once())

    @app.get("/work/<how>")
    @RouteLimit(client, **work(visitor))
    async def worker(how):
        return abort(404) if how == "missing" else {"plain": "ok", "stream": iter("ok")}[how]

    return app


def own_acquire_site():
    from brigade.flask import RateLimit

    class Own(Client):
        def acquire(self, limit, key=None, **options):
            return super().acquire(limit, key, **options)

    app = flask_site()
    RateLimit(app, connect(Own), "quota", visitor)
    RateLimit(app, connect(Client), "ceiling")
    return app


def django_site(server="wsgi"):
    from django.conf import settings
    from django.core import asgi, wsgi
    settings.configure(ROOT_URLCONF="routes_urls", ALLOWED_HOSTS=["*"], SECRET_KEY="any", MIDDLEWARE=["brigade.django.RateLimit"] * bool(OUTER),
                       BRIGADE={"client": connect(Client), "limits": OUTER}, REST_FRAMEWORK={"UNAUTHENTICATED_USER": None})
    return wsgi.get_wsgi_application() if server == "wsgi" else asgi.get_asgi_application()


def django_asgi_site():
    return django_site("asgi")
