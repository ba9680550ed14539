"""The Python applications of row 51. SIDE is none, redis or brigade. LIMITS gives each limit's name its count and seconds."""
import json
import os
from typing import Any

import brigade

SIDE, ADDRESSES, LIMITS = os.environ["SIDE"], os.environ["ADDRESSES"], json.loads(os.environ["LIMITS"])
RATES = ";".join(f"{count} per {seconds} seconds" for count, seconds in LIMITS.values())


def customer(request: Any) -> Any:
    return request.headers["x-customer"]


def fastapi_app() -> Any:
    import fastapi
    import slowapi
    from brigade.fastapi import RateLimit

    async def item(request: fastapi.Request, number: int) -> dict[str, int]:
        return {"number": number}

    app, view = fastapi.FastAPI(), item
    if SIDE == "redis":
        app.state.limiter = slowapi.Limiter(customer, storage_uri=f"redis://{ADDRESSES}")
        view = app.state.limiter.limit(RATES)(item)
    elif SIDE == "brigade":
        app.add_middleware(RateLimit, client=brigade.AsyncClient(ADDRESSES, timeout_ms=30_000),
                           limits=[brigade.Limit(name, customer) for name in LIMITS])
    app.get("/items/{number}")(view)
    return app


def flask_app() -> Any:
    import flask
    import flask_limiter
    from brigade.flask import RateLimit

    app = flask.Flask(__name__)
    if SIDE == "redis":
        flask_limiter.Limiter(lambda: customer(flask.request), app=app, storage_uri=f"redis://{ADDRESSES}", default_limits=[RATES])
    elif SIDE == "brigade":
        RateLimit(app, client=brigade.Client(ADDRESSES, timeout_ms=30_000), limits=[brigade.Limit(name, customer) for name in LIMITS])
    app.get("/items/<int:number>")(lambda number: {"number": number})
    return app
