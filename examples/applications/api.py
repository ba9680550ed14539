"""A FastAPI service with limits for each address, each signed-in user and one route: uvicorn api:app"""

from brigade import AsyncClient, address_key
from brigade.fastapi import RateLimit, RouteLimit
from fastapi import Depends, FastAPI, Header, HTTPException

USERS = {"Bearer s3cret": "ann"}  # stands for your database


def user(authorization: str = Header("")) -> str:
    if authorization not in USERS:
        raise HTTPException(401)
    return USERS[authorization]


client = AsyncClient("127.0.0.1:7421,127.0.0.2:7421,127.0.0.3:7421", local_rates={"*": "100%"})
app = FastAPI()
app.add_middleware(RateLimit, client=client, limit="address", key=lambda request: address_key(request.client.host))
per_user = Depends(RouteLimit(client, "user", Depends(user)))


@app.get("/")
def home() -> str:
    return "hello"


@app.get("/me", dependencies=[per_user])
def me(name: str = Depends(user)) -> str:
    return name


@app.get("/export", dependencies=[per_user, Depends(RouteLimit(client, "export", Depends(user)))])
def export() -> str:
    return "your data"
