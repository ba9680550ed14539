"""Gives each customer a request rate, and a monthly budget that is charged what the handler used: uvicorn writer:app"""

from brigade import AsyncClient, Limit
from brigade.fastapi import RateLimit
from fastapi import FastAPI, Request


def customer(request: Request) -> object:
    return request.headers.get("x-customer")  # stands for what your authentication has found


app = FastAPI()
client = AsyncClient("127.0.0.1:7421,127.0.0.2:7421,127.0.0.3:7421")
app.add_middleware(RateLimit, client=client, skip=["/health"], limits=[
    Limit("requests", customer),
    Limit("words", customer, cost=500, used=lambda request: request.state.words),
])


@app.get("/poem")
async def poem(request: Request) -> str:
    request.state.words = 3
    return "roses are red"
