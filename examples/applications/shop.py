"""A Flask site whose visitors need not sign in: flask --app shop run"""

from brigade import Client, Limit, address_key
from brigade.flask import RateLimit, RouteLimit
from flask import Flask, Request

SESSIONS = {"s3cret": "ann"}  # stands for your session store


def address(request: Request) -> str:
    # Set `proxies` to the number of your proxies before the application.
    key: str = address_key(request.remote_addr, request.headers.get("X-Forwarded-For"), proxies=0)
    return key


def user(request: Request) -> str | None:
    return SESSIONS.get(request.cookies.get("session"))


def create_app(client: Client | None = None) -> Flask:
    client = client or Client("127.0.0.1:7421,127.0.0.2:7421,127.0.0.3:7421")
    app = Flask(__name__)
    RateLimit(app, client=client, skip=["/health"], limits=[
        Limit("address", address),
        Limit("user", user, skip=lambda request: not user(request)),
    ])

    @app.get("/")
    def home() -> str:
        return "hello\n"

    @app.get("/export")
    @RouteLimit(client, "export", lambda request: f"user:{user(request)}" if user(request) else address(request))
    def export() -> str:
        return "your data\n"

    return app
