"""Locks an account after five wrong passwords, and then allows one try every 15 minutes: python3 login.py

Unknown names are limited like known ones, or a lock-out would show which accounts exist.
"""

import hmac

from brigade import Client

USERS = {"ann": {"password": "right"}}  # stands for your database, which has password hashes


def log_in(client: Client, name: str, password: str) -> int:
    """Returns the HTTP status."""
    name = name.casefold() or "-"  # all spellings of an account must have one key
    user = USERS.get(name)
    # With `reserve`, the client refunds the token if a node's reply arrives after the timeout.
    attempt = client.acquire("login", name, reserve=True, undecided="refuse")
    if not attempt.decided:
        return 503
    if not attempt.admitted:
        return 429  # attempt.retry_after_ms says for how long
    if not (user and hmac.compare_digest(password.encode(), user["password"].encode())):
        return 401  # the token stays spent
    client.reset("login", name)
    return 200


if __name__ == "__main__":
    client = Client("127.0.0.1:7421,127.0.0.2:7421,127.0.0.3:7421")
    print([log_in(client, "ann", password) for password in ["wrong"] * 4 + ["right"]])
    print([log_in(client, "ann", password) for password in ["wrong"] * 6 + ["right"]])
