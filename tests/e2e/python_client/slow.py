"""slowapi on Brigade's storage, with its in-memory fallback."""

import os

import brigade.flask_limiter  # noqa: F401 (it registers the storage)
from fastapi import FastAPI, Request, Response
from slowapi import Limiter

app = FastAPI()
limiter = Limiter(lambda: "visitor", storage_uri=f"brigade://{os.environ['NODES']}", strategy="brigade", headers_enabled=True,
                  storage_options={"timeout_ms": 60_000}, in_memory_fallback_enabled=True,
                  in_memory_fallback=os.environ["FALLBACK"].split())


@app.get("/{name}")
@limiter.limit("3/day")
async def hello(request: Request):
    return Response("hello")
