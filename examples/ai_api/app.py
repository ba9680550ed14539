"""A paid AI API, which limits and bills the tokens that it streams: uvicorn app:app

provider.py says what it needs.
"""

import contextlib
import itertools
import os
from collections.abc import Iterator
from typing import Annotated

import provider
from brigade import AsyncClient, Limit, set_used
from brigade.fastapi import RouteLimit, RouteLimits
from fastapi import Depends, FastAPI, Header, HTTPException, Request
from fastapi.responses import StreamingResponse
from pydantic import BaseModel, Field

# Stands for your database. Each secret has an organisation, and an id that may be shown.
API_KEYS = {"sk_web": ("acme", "live-1"), "sk_jobs": ("acme", "live-2"), "sk_ci": ("acme", "test-3"), "sk_globex": ("globex", "live-4")}


class Completion(BaseModel):
    prompt: str
    max_tokens: int = Field(1000, ge=1, le=16_000)


async def sign_in(request: Request, body: Completion, x_api_key: Annotated[str, Header()] = "") -> None:
    if x_api_key not in API_KEYS:
        raise HTTPException(401)
    request.state.organisation, request.state.key_id = API_KEYS[x_api_key]
    request.state.estimate = provider.most_tokens(body.prompt, body.max_tokens)


async def organisation(request: Request, _: Annotated[None, Depends(sign_in)]) -> str:
    return str(request.state.organisation)


async def key_id(request: Request, _: Annotated[None, Depends(sign_in)]) -> str:
    return str(request.state.key_id)


def estimate(request: Request) -> int:
    return int(request.state.estimate)


def report(request: Request, tokens: int) -> None:
    for limit in ("tokens", "key-tokens", "bill"):
        set_used(request, limit, tokens)


def reply(body: Completion) -> Iterator[Iterator[tuple[str, int]]]:
    """Closes the provider's stream when the response ends, so that it stops when the customer leaves."""
    with contextlib.closing(provider.complete(body.prompt, body.max_tokens)) as pieces:
        yield pieces


client = AsyncClient(os.environ["LIMITER_NODES"])
limits = RouteLimit(client, limits=[
    Limit("requests", Depends(organisation), suffix="-requests"),
    Limit("tokens", Depends(organisation), cost=estimate, reserve=True, suffix="-tokens"),
    Limit("key-tokens", Depends(key_id), cost=estimate, reserve=True, suffix="-tokens"),
    Limit("bill", Depends(organisation), cost=estimate, reserve=True, headers=False),
])
app = FastAPI()
app.add_middleware(RouteLimits)


@app.post("/complete", dependencies=[Depends(limits)])
def complete(request: Request, pieces: Annotated[Iterator[tuple[str, int]], Depends(reply)]) -> StreamingResponse:
    report(request, 0)
    try:
        first = next(pieces)  # while the status can still be an error
    except (provider.NoTurn, OSError) as error:
        raise HTTPException(503) from error

    def stream() -> Iterator[str]:
        for text, tokens in itertools.chain([first], pieces):
            report(request, tokens)
            yield text

    return StreamingResponse(stream(), media_type="text/plain")
