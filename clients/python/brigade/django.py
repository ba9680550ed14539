"""Middleware for Django. Add "brigade.django.RateLimit" to MIDDLEWARE, and give its arguments in the setting BRIGADE:

    BRIGADE = {"client": Client(...), "limits": [Limit("web", key=lambda request: address_key(request.META["REMOTE_ADDR"]))]}

`client` is a Client, also under ASGI, where Django runs this middleware in a thread. RouteLimit is the same as a view's decorator.
"""

import asyncio
import contextlib
import functools
import importlib
import inspect
import threading
import time
from collections.abc import AsyncIterator, Callable, Iterator, Sequence
from typing import Any, cast

from ._arrivals import ENTERED, UNMATCHED, Wait, since_entered, since_stamp, wsgi_addresses, wsgi_wait
from ._calls import Call, end_calls, fail_before_body, is_serverless, report_first_byte
from ._django_gates import serve_gated, watch_handlers
from ._django_pools import guard_database
from ._django_views import ROUTE_LIMITS, Respond, deferred, frame_views, framed, is_async
from ._django_visits import Visit, begin_anyway, server_loop
from ._exemptions import is_preflight
from ._gated_requests import CURRENT, GATED, GatedRequest
from ._http import HttpLimit, Verdict
from ._limit_headers import put_sets, without_sets
from ._loop_lag import lag_of
from ._outcomes import BUSY, POOL_BUSY, outcome_of_error
from ._refusal_pages import verdict_with
from ._refusals_in_django import page_for_error, page_of
from ._route_limits import Reserving, note_verdict, require_view
from ._uploads import discard_upload, has_body

_streaming = threading.local()  # under ASGI, each request has a thread


class RateLimit(HttpLimit):
    def __init__(self, get_response: Callable[[Any], Any]) -> None:
        settings = importlib.import_module("django.conf").settings
        super().__init__(**settings.BRIGADE)
        # Django does not call our process_view() if another middleware wraps this one, and a subclass may have its own.
        listed = map(importlib.import_module("django.utils.module_loading").import_string, settings.MIDDLEWARE)
        self._sees_views = type(self) in listed and type(self).process_view is RateLimit.process_view
        self._get_response = get_response
        self._connect()
        if GatedRequest.is_on:
            watch_handlers()

    def _guard_pool(self, limits: Sequence[str], pool: Any, name: str) -> None:
        if isinstance(pool, str):
            guard_database(self.client, limits, pool, name)
        else:
            super()._guard_pool(limits, pool, name)

    def _connect(self) -> None:
        self._response = importlib.import_module("django.http").HttpResponse
        self._resolve = importlib.import_module("django.urls").resolve
        signals = importlib.import_module("django.core.signals")
        signals.request_started.connect(_note_entry)
        signals.request_finished.connect(_end_dropped)

    def __call__(self, request: Any) -> Any:
        _import_views()
        if GatedRequest.is_on and not (GATED in request.META and request.META[GATED] is CURRENT.get()):
            watch_handlers()  # the views may have made the first gate
            return serve_gated([self], request, self._limit)
        return self._limit(request)

    def _limit(self, request: Any) -> Any:
        if self._sees_views and is_preflight(request):
            verdict = vars(request).setdefault("brigade_waiting", {})[self] = Verdict({}, [])  # process_view() fills it
        else:
            verdict = self._judge(request, request.path_info)
        note_verdict(request.META, verdict, beside_route=False)
        if verdict.status:
            return self._refuse(request, verdict)
        request.brigade_calls = verdict.calls
        visit = Visit()
        return self._serve(request, verdict, lambda: self._answer(request, visit.respond(self._get_response, request)), visit)

    def _answer(self, request: Any, response: Any) -> Any:
        """The response, or a gate's refusal in its place."""
        gated = request.META.get(GATED)
        if not (gated and gated.answer(getattr(response, "status_code", 200))):
            return response
        refusal = self._refuse(request, gated.refusal(request))
        for name, value in response.headers.items():
            if name.lower() not in ("content-length", "content-encoding"):
                refusal.headers.setdefault(name, value)
        response.cookies.update(refusal.cookies)
        refusal.cookies = response.cookies
        return refusal

    def _serve(self, request: Any, verdict: Verdict, respond: Respond, visit: Visit | None = None) -> Any:
        try:
            response = respond()
            if not hasattr(response, "status_code"):  # a view that is called directly may return anything
                end_calls(verdict.calls)
                return response
            for call in verdict.calls:
                call.status = response.status_code
                if response.headers.get("Brigade-Reason") == BUSY:
                    call.outcome = "ignore"
            if visit and visit.has_left:
                raise asyncio.CancelledError
        except BaseException as error:
            end_calls(verdict.calls, error)
            raise
        report_first_byte(verdict.calls)
        for name, value in without_sets(verdict.headers):
            response.headers[name] = value
        put_sets(response.headers, verdict)
        headers_complete_it = request.method == "HEAD" or response.status_code in (204, 304)
        if verdict.calls and response.streaming and not (self._serverless and headers_complete_it):
            if self._serverless:  # its last byte must not complete it
                del response.headers["Content-Length"]
            _after_close(response, lambda: end_calls(verdict.calls))
            _after_close(request, lambda: end_calls(verdict.calls))  # Django closes it with the response that it finally sends
            if hasattr(request, "scope"):  # under ASGI, it closes neither after a stream has failed
                watch = _watch_async if getattr(response, "is_async", False) else _watch
                response.streaming_content = watch(response.streaming_content, verdict.calls)
                _streaming.calls = [*getattr(_streaming, "calls", ()), *verdict.calls]
            elif not (getattr(response, "is_async", False) or (getattr(response, "file_to_stream", None) and not self._serverless)):  # a file keeps sendfile
                response.streaming_content = _watch(response.streaming_content, verdict.calls, is_wsgi=True)
        else:  # a middleware before this one may replace the response, and never close it
            end_calls(verdict.calls)
        return response

    def process_view(self, request: Any, *_: Any) -> Any:
        """Counts a preflight that no later middleware has answered."""
        waiting = getattr(request, "brigade_waiting", {}).pop(self, None)
        if waiting is None:
            return None
        verdict = self._judge(request, request.path_info)
        if verdict.status:
            return self._refuse(request, verdict)
        waiting.headers.update(verdict.headers)
        waiting.calls.extend(verdict.calls)
        return None

    def _wait_of(self, request: Any) -> Wait:
        if not hasattr(request, "scope"):
            return wsgi_wait(request.META)
        stamp = "" if has_body(request.META) else request.META.get("HTTP_X_REQUEST_START", "")  # Django has waited for the upload
        return Wait(lag_of(loop) if (loop := server_loop()) else 0.0, since_stamp(stamp, since_entered(request.scope)))

    def _addresses_of(self, request: Any) -> str:
        return wsgi_addresses(request.META)

    def _route_of(self, request: Any) -> str:
        try:
            return f"{request.method} /{self._resolve(request.path_info, getattr(request, 'urlconf', None)).route}"
        except Exception:  # noqa: BLE001 (a converter may need a later middleware)
            return UNMATCHED

    def _page_of(self, request: Any, value: Any, default: Verdict) -> Any:
        def instead(error: Exception) -> Any:
            self._note_failed_page(error)
            return self._refuse(request, default)

        return self._page_for_error(request, value) if isinstance(value, Exception) else page_of(value, instead)

    def _page_for_error(self, request: Any, error: Exception) -> Any:
        return error if self._is_beside_route else page_for_error(request, error)

    def _refuse(self, request: Any, verdict: Verdict) -> Any:
        if (response := verdict.own_response()) is None:
            response = self._response(verdict.body, status=verdict.status, content_type=verdict.content_type, headers=verdict.headers)
        elif hasattr(response, "render") and not self._is_beside_route:  # Django renders only a view's TemplateResponse
            response = response.render()
        if verdict.headers.get("Brigade-Reason") in (BUSY, POOL_BUSY):
            _after_close(response, lambda: discard_upload(request.META))
        return response

    def process_exception(self, request: Any, error: BaseException) -> Any:
        """Django answers every exception with 500, also a timeout. It would log a gate's refusal."""
        if GATED in request.META and request.META[GATED].note_error(error):
            return self._response(status=503)
        for call in getattr(request, "brigade_calls", ()):
            call.outcome = outcome_of_error(error, outgoing=False)
        return None


class RouteLimit(RateLimit):
    """A decorator for a view, with the arguments of the setting BRIGADE. Put it below the authentication."""

    _is_beside_route = True

    def __init__(self, client: Any, limit: str | None = None, key: Callable[[Any], object] | None = None, **options: Any) -> None:
        HttpLimit.__init__(self, client, limit, key, **options)
        Reserving.is_on = True
        self._connect()
        frame_views()

    def __call__[View: Callable[..., Any]](self, view: View) -> View:
        require_view(view, "decorate each view, or what a class's as_view() returns")

        def limited(request: Any, /, *args: Any, **kwargs: Any) -> Any:
            refusal = self._guard(request)
            return view(request, *args, **kwargs) if refusal is None else refusal

        async def limited_async(request: Any, /, *args: Any, **kwargs: Any) -> Any:
            async def respond(refusal: Any) -> Any:
                return await view(request, *args, **kwargs) if refusal is None else refusal

            return await begin_anyway(request, lambda: self._guard(request), respond)

        if inspect.isasyncgenfunction(view):
            return cast("View", deferred(view, lambda request, respond: self._conclude(self._ask(request), request, respond)))
        return cast("View", functools.wraps(view)(framed(limited_async if is_async(view) else limited)))

    def _ask(self, request: Any) -> Verdict:
        verdict = self._judge(request, request.path_info)
        note_verdict(request.META, verdict, beside_route=True)
        return verdict

    def _guard(self, request: Any) -> Any:
        """Returns the refusal, if any. The rest is done once the decorators above have made a response of the view's value."""
        verdict = self._ask(request)
        request.META[ROUTE_LIMITS].append(functools.partial(self._conclude, verdict))
        if verdict.error:
            raise verdict.error
        return self._refuse(request, verdict) if verdict.status else None

    def _conclude(self, verdict: Verdict, request: Any, respond: Respond) -> Any:
        def noting_status() -> Any:
            try:
                response = respond()
            except Exception as error:
                _refund_if_refused(request, _status_of(error), error)
                for call in verdict.calls:
                    call.status = _status_of(error)
                raise
            _refund_if_refused(request, getattr(response, "status_code", 200))
            return response

        if not verdict.status:
            return self._serve(request, verdict, noting_status)
        if verdict.error:
            return self._refuse(request, self._with_handled_error(request, verdict, verdict.error, respond))
        with contextlib.suppress(Exception):  # a decorator above may have taken the refusal for the view's value
            if (response := respond()).status_code == verdict.status:
                return response
        return self._refuse(request, verdict)

    def _with_handled_error(self, request: Any, verdict: Verdict, error: Exception, respond: Respond) -> Any:
        """A decorator above, such as that of REST Framework, may have made the page of what `refusal` has raised."""
        with contextlib.suppress(Exception):
            if 300 <= (page := respond()).status_code != 500:
                return verdict_with(self._page_of(request, page, verdict), verdict)
        try:
            return verdict_with(page_for_error(request, error), verdict)
        except Exception as failure:  # noqa: BLE001 (the application's own error)
            self._note_failed_page(failure)
            return verdict


def _refund_if_refused(request: Any, status: int, error: Exception | None = None) -> None:
    """A route's calls end before the middleware sees the response."""
    if GATED in request.META and status >= 400:
        request.META[GATED].note_error(error)
        request.META[GATED].answer(status)


def _status_of(error: Exception) -> int:
    """With which Django or REST Framework will answer."""
    statuses = {"Http404": 404, "PermissionDenied": 403, "BadRequest": 400, "SuspiciousOperation": 400, "MultiPartParserError": 400,
                "APIException": getattr(error, "status_code", 500)}
    return next((statuses[kind.__name__] for kind in type(error).__mro__ if kind.__name__ in statuses), 500)


@functools.cache
def _import_views() -> None:
    """Django would do so only behind the middlewares, but the first request must know of a RouteLimit, too."""
    with contextlib.suppress(Exception):  # Django reports it when it tries
        importlib.import_module(importlib.import_module("django.conf").settings.ROOT_URLCONF)


def _note_entry(environ: dict[str, Any] | None = None, scope: dict[str, Any] | None = None, **_: object) -> None:
    (environ or scope or {}).setdefault(ENTERED, time.monotonic())


def _end_dropped(**_: object) -> None:
    """Django drops a response unread and unclosed if its visitor has left."""
    end_calls(vars(_streaming).pop("calls", ()))


def _watch(content: Iterator[bytes], calls: Sequence[Call], *, is_wsgi: bool = False) -> Iterator[bytes]:
    has_begun = not is_wsgi
    try:
        for part in content:
            has_begun = True
            yield part
    except GeneratorExit:  # the calls end when the response is closed
        for call in calls:
            call.outcome = "left"
        raise
    except Exception as error:
        fail_before_body(() if has_begun else calls, error)
        end_calls(calls, error)
        raise
    if is_wsgi or is_serverless(calls):  # Werkzeug's server closes no response if the visitor has reset the connection
        end_calls(calls)


async def _watch_async(content: AsyncIterator[bytes], calls: Sequence[Call]) -> AsyncIterator[bytes]:
    try:
        async for part in content:
            yield part
    except BaseException as error:
        await asyncio.shield(asyncio.to_thread(end_calls, calls, error))  # the client blocks
        raise
    if is_serverless(calls):
        await asyncio.shield(asyncio.to_thread(end_calls, calls))


def _after_close(closed: Any, end: Callable[[], None]) -> None:
    close = closed.close

    def close_and_end() -> None:
        try:
            close()
        finally:
            end()

    closed.close = close_and_end
