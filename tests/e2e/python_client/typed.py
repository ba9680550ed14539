"""A user's program for mypy --strict, which also reports each `type: ignore` that is not needed. It is never run."""

from decimal import Decimal
from typing import assert_type

import brigade.django
import brigade.flask
import brigade.flask_limiter
from brigade import AsyncClient, Client, Decision, Limit, PoolBusy, Refused, RequestError, address_key, set_used
from brigade.fastapi import RateLimit, RouteLimit, RouteLimits
from fastapi import Depends, FastAPI
from flask import Flask

with Client(["a:1"], undecided="refuse", local_rates={"api": "1/s"}) as client:
    decision = assert_type(client.acquire("api", 7, cost=0.5, undecided="admit"), Decision)
    assert_type(client.settle(decision, Decimal(1)).refunded, int)
    assert_type(client.acquire_all([{"limit": "api", "cost": 2}]).results[0].reason, str | None)
    assert_type(client.renew(decision, 120), int)
    assert_type(client.reset("login", "ann"), bool)
    client.acquire("api", wait=5)  # type: ignore[call-arg]
    client.acquire("api", undecided="maybe")  # type: ignore[arg-type]


async def job() -> str:
    try:
        async with client.gate("api", 2, name="gpu"), AsyncClient("a:1") as waiting, waiting.call("partner", wait_ms=1000) as call:
            call.status = 200
            return (await waiting.peek("api")).source
    except Refused as refused:
        return refused.decision.source
    except PoolBusy:
        return "busy"
    except RequestError as error:
        return error.code


api = FastAPI(dependencies=[Depends(RouteLimit(AsyncClient("a:1"), "user", Depends(job)))])
api.add_middleware(RateLimit, client=AsyncClient("a:1"), skip=["/health"], limits=[Limit("api", lambda request: address_key(request.client.host))])
api.add_middleware(RateLimit, client=AsyncClient("a:1"), x_ratelimit="unix", limits=[Limit("tokens", reserve=True, suffix="-tokens", headers=False)])
api.add_middleware(RouteLimits)
site = Flask(__name__)
brigade.flask.RateLimit(site, client=client, limit="api", headers=False, pools=[object()], customer=lambda request: request.remote_addr)


@site.get("/")
@brigade.flask.RouteLimit(client, "api")
def home() -> str:
    return view(None)


@brigade.django.RouteLimit(client, "api", lambda request: request.user.pk)
def view(_request: object) -> str:
    set_used(_request, "api", 3)
    return "hello"
