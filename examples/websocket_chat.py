"""Limits each user's open WebSockets, and their messages over all of them: uvicorn websocket_chat:app"""

import logging

from brigade import AsyncClient, RequestError
from brigade.fastapi import RouteLimit, RouteLimits
from fastapi import Depends, FastAPI, Header, WebSocket, WebSocketException, status

USERS = {"Bearer s3cret": "ann", "Bearer hunter2": "bob"}  # stands for your database

client = AsyncClient("127.0.0.1:7421,127.0.0.2:7421,127.0.0.3:7421")
app = FastAPI()
app.add_middleware(RouteLimits)


async def user(authorization: str = Header("")) -> str:
    if authorization not in USERS:
        raise WebSocketException(status.WS_1008_POLICY_VIOLATION)
    return USERS[authorization]


# The route's limit answers a handshake with 429, or holds a slot until the handler returns.
@app.websocket("/chat", dependencies=[Depends(RouteLimit(client, "sockets", Depends(user)))])
async def chat(socket: WebSocket, name: str = Depends(user)) -> None:
    await socket.accept()
    async for text in socket.iter_text():
        try:
            decision = await client.acquire("messages", name)  # admits if no node decides
        except RequestError as error:  # a deleted limit must not close every socket
            logging.getLogger(__name__).error("message not limited: %s", error)
            decision = client.undecided()
        if decision.admitted:
            await socket.send_json({"echo": text})
        else:  # the time is negative if no wait would help
            await socket.send_json({"error": "too many messages", "retry_after_ms": decision.retry_after_ms})
