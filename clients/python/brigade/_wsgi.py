"""Ends the calls of a WSGI request when its response has been sent, has failed, or has lost its visitor."""

import time
from collections.abc import Callable, Iterable, Iterator
from typing import Any

from ._arrivals import ENTERED
from ._calls import Call, end_calls, fail_before_body, is_serverless, report_first_byte
from ._limit_headers import with_sets
from ._outcomes import BUSY
from ._route_limits import ADMISSIONS

CALLS = "brigade.calls"  # in a request's environ: a list with a Call for each limit that wants to know the end

Application = Callable[[dict[str, Any], Callable[..., Any]], Iterable[bytes]]


class EndsCalls:
    """Wraps the whole application, because Flask's own hooks miss streamed bodies, files and propagated exceptions."""

    def __init__(self, application: Application) -> None:
        self._application = application

    def __call__(self, environ: dict[str, Any], start_response: Callable[..., Any]) -> Iterable[bytes]:
        calls: list[Call] = []
        environ[CALLS] = calls
        environ.setdefault(ENTERED, time.monotonic())

        def note_status(status: str, headers: list[tuple[str, str]], *rest: Any) -> Any:
            if is_serverless(calls) and environ["REQUEST_METHOD"] != "HEAD":  # its last byte must not complete it
                headers = [(name, value) for name, value in headers if name.lower() != "content-length"]
            for call in calls:
                call.status = int(status[:3])
                if ("Brigade-Reason", BUSY) in headers:
                    call.outcome = "ignore"
            for verdict in environ.get(ADMISSIONS, ()):  # an after_request function, as of another limiter, may have set its own
                headers = list(with_sets(headers, verdict))
            return start_response(status, headers, *rest)

        try:
            body = self._application(environ, note_status)
        except BaseException as error:
            end_calls(calls, error)
            raise
        if not calls:
            return body
        report_first_byte(calls)  # only now has Flask told the exception behind a 500
        return body if _is_file(body, environ) and not is_serverless(calls) and _ends_at_close(body, calls) else Body(body, calls)


class Body:
    def __init__(self, body: Iterable[bytes], calls: list[Call]) -> None:
        self._body, self._calls = body, calls
        self._is_closed = False

    def __iter__(self) -> Iterator[bytes]:
        has_begun = False
        try:
            for chunk in self._body:
                has_begun = True
                yield chunk
        except GeneratorExit:  # the body may tell its cost when it is closed
            self.close()
            raise
        except BaseException as error:
            fail_before_body(() if has_begun else self._calls, error)
            end_calls(self._calls, error)
            raise
        end_calls(self._calls, None)

    def close(self) -> None:
        if self._is_closed:
            return
        self._is_closed = True
        try:
            getattr(self._body, "close", lambda: None)()
        finally:
            end_calls(self._calls, GeneratorExit())  # a call that is still open has lost its visitor


def _is_file(body: object, environ: dict[str, Any]) -> bool:
    """A server uses sendfile only for an object of its own `wsgi.file_wrapper`."""
    wrapper = environ.get("wsgi.file_wrapper")
    return isinstance(wrapper, type) and isinstance(body, wrapper)


def _ends_at_close(body: Any, calls: list[Call]) -> bool:
    """Returns False if the body's close() cannot be replaced. Whether the visitor got the whole file is not known."""
    close = getattr(body, "close", lambda: None)

    def close_and_end() -> None:
        try:
            close()
        finally:
            end_calls(calls, None)

    try:
        body.close = close_and_end
    except AttributeError:
        return False
    return True
