"""Each plan is a limit, and your own database says which one counts a customer: flask --app database_plans run

A change of plan applies to the next request. Each limit has its own buckets, so what was used on the old plan does not count.
"""

import hashlib
import sqlite3
from contextlib import closing

from brigade import Client, Limit
from brigade.flask import RateLimit
from flask import Flask, abort, g, request

app = Flask(__name__)


@app.before_request  # registered before the limiter, so it runs first
def authenticate() -> None:
    digest = hashlib.sha256(request.headers.get("X-Api-Key", "").encode()).hexdigest()
    with closing(sqlite3.connect("shop.db")) as database:
        row = database.execute("SELECT id, plan FROM customers WHERE api_key_sha256 = ?", [digest]).fetchone()
    g.customer, g.plan = row or abort(401)


# A request that every limit skips is unlimited, so `free` also counts the plans that are not named here.
RateLimit(app, client=Client("127.0.0.1:7421,127.0.0.2:7421,127.0.0.3:7421"), limits=[
    Limit("pro", lambda _: g.customer, skip=lambda _: g.plan != "pro"),
    Limit("free", lambda _: g.customer, skip=lambda _: g.plan == "pro"),
])


@app.get("/")
def home() -> str:
    return "hello\n"
