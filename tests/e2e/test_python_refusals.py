"""Python's `refusal` answers as a view of its framework does, and one that fails leaves the default. The sites are in python_client/pages.py."""

import sys

import pytest
from lib.decisions import decided
from lib.faulty_relay import Relays
from lib.frameworks import INSTALLED, REASON
from lib.nodes import LIBRARIES, PATIENCE, Node
from test_python_client import await_left, nodes, relays, serving
from test_waiting_calls import KEYS

__all__ = ["nodes", "relays"]  # fixtures
pytestmark = pytest.mark.skipif(not INSTALLED["python"], reason=REASON)
sys.path.append(str(LIBRARIES / "python"))

PLAIN, JSON, HTML = "text/plain", "application/json", "text/html"
# The status that a form sets itself, and its media type unless that differs among frameworks.
Forms = dict[str, tuple[int | None, str]]
FORMS: Forms = {"text": (None, PLAIN), "json": (None, JSON), "dated": (None, JSON), "async": (None, PLAIN), "status": (402, HTML),
                "returned": (429, ""), "raised": (429, ""), "async-raised": (429, "")}
HANDLED: Forms = {"handled": (402, "")}
DJANGO: Forms = {"lazy": (None, PLAIN), "lazy_json": (None, JSON), "rest": (None, JSON), "denied": (403, ""), "ninja": (429, JSON)}
SITES: dict[str, Forms] = {
    "gunicorn pages:flask_site()": {**HANDLED, "pair": (429, JSON), "headed": (None, JSON), "stream": (None, HTML)},
    "uvicorn --factory pages:fastapi_site": {**HANDLED, "model": (None, JSON)},
    "uvicorn --factory pages:starlette_site": HANDLED,
    "gunicorn pages:django_site()": DJANGO,
    "uvicorn --factory pages:django_asgi_site": DJANGO,
}
FAILING = ["bug", "async-bug", "returned-bug", "no-json", "late_bug"]


@pytest.fixture(autouse=True)
def _spent(nodes: list[Node]) -> None:
    decided(nodes[0], {"limit": "once", "key": "spent"})


@pytest.mark.parametrize("site", SITES)
def test_a_refusal_takes_every_form_of_its_framework(site: str, relays: Relays, capfd: pytest.CaptureFixture[str]) -> None:
    with serving(site, relays) as visit:
        for path in ["/", "/route", *["/rest"] * ("django" in site)]:
            for form, (status, media_type) in {**FORMS, **SITES[site], **(HANDLED if path == "/rest" else {})}.items():
                reply, undecided = visit(path, x_form=form), visit(path, x_form=form, x_undecided="yes")
                assert (reply.status, undecided.status) == (status or 429, status or 503), (path, form)
                assert "Slow down" in reply.text and not reply.text.startswith("[") and reply.headers["Content-Type"].startswith(media_type), (path, form)
                assert int(reply.headers["Retry-After"]) > 1 and reply.headers["Brigade-Limit"] == "once", (path, form)
            assert "`refusal` failed" not in capfd.readouterr().err
            for form in FAILING:
                reply, undecided = visit(path, x_form=form), visit(path, x_form=form, x_undecided="yes")
                assert (reply.status, reply.text, undecided.status, undecided.text) == (429, "too many requests\n", 503, "no decision\n"), (path, form)
                assert int(reply.headers["Retry-After"]) > 1 and reply.headers["Brigade-Limit"] == "once", (path, form)
                assert capfd.readouterr().err.count("`refusal` failed") == 2, (path, form)


def test_a_limit_below_flask_sock_refuses_the_handshake_or_else_closes(relays: Relays, nodes: list[Node], capfd: pytest.CaptureFixture[str]) -> None:
    """Behind another decorator, which may be the login, it is asked only after the handshake."""
    from websockets.exceptions import ConnectionClosed, InvalidStatus
    from websockets.sync.client import connect

    def talk(path: str, user: str) -> object:
        with connect(f"ws://{host}:{port}{path}?user={user}", proxy=None, open_timeout=PATIENCE) as socket:
            return socket.recv(PATIENCE)

    with serving("gunicorn --threads=4 pages:socket_site()", relays) as visit:
        (host, port), user, member = vars(visit)["address"], next(KEYS), next(KEYS)
        assert (talk("/chat/hall", user), talk("/members", member)) == ("hall", "hello")
        with pytest.raises(InvalidStatus) as refused:
            talk("/chat/hall", user)
        assert refused.value.response.status_code == 429 and int(refused.value.response.headers["Retry-After"]) > 1
        await_left(nodes[0], user, bill=99)
        with pytest.raises(ConnectionClosed) as closed:
            talk("/members", member)
        assert closed.value.rcvd and closed.value.rcvd.code == 1013
    assert "Traceback" not in capfd.readouterr().err
