"""Makes a request known to gates before all of Django's middlewares, and turns the refusal of a login there into its 503.

Django does not document these hooks. Its signal `request_started` has no request, and cannot answer.
"""

import copy
import functools
from collections.abc import Callable, Sequence
from typing import Any

from asgiref.sync import sync_to_async
from django.core.handlers import exception
from django.core.handlers.base import BaseHandler
from django.http import HttpResponse

from ._gated_requests import GATED, GatedRequest, entered
from ._http import HttpLimit
from ._threads import gunicorn_threads


def serve_gated(limiters: Sequence[Any], request: Any, respond: Callable[[Any], Any]) -> Any:
    with entered(request.META, gunicorn_threads(request.META)) as gated:
        _expect(limiters, gated, request)
        return _answer(limiters, request, respond(request))


async def _serve_gated_async(limiters: Sequence[Any], request: Any, respond: Callable[[Any], Any]) -> Any:
    with entered(request.META, None) as gated:
        if any(limiter._follows_login for limiter in limiters):  # the application's functions may block
            await sync_to_async(_expect)(limiters, gated, request)
        else:
            _expect(limiters, gated, request)
        response = await respond(request)
        return await sync_to_async(_answer)(limiters, request, response) if gated.answer(response.status_code) else response


def _expect(limiters: Sequence[Any], gated: GatedRequest, request: Any) -> None:
    bare = copy.copy(request)  # a request caches its headers, which a middleware may still change
    bare._stream = None
    for limiter in limiters:
        limiter._follow(limiter._expect(gated, bare, request.path_info))


def _answer(limiters: Sequence[Any], request: Any, response: Any) -> Any:
    answer = limiters[0]._answer(request, response)
    if answer is not response:
        answer._resource_closers.append(request.close)
    return answer


def _limiters_of(handler: Any) -> list[Any]:
    middlewares = (getattr(method, "__self__", None) for method in reversed(getattr(handler, "_exception_middleware", None) or ()))
    return [one for one in middlewares if isinstance(one, HttpLimit)]


@functools.cache
def watch_handlers() -> None:
    respond, respond_async, respond_to_error = BaseHandler.get_response, BaseHandler.get_response_async, exception.response_for_exception

    def get_response(handler: Any, request: Any) -> Any:
        limiters, serve = _limiters_of(handler), functools.partial(respond, handler)
        return serve_gated(limiters, request, serve) if limiters else serve(request)

    async def get_response_async(handler: Any, request: Any) -> Any:
        limiters, serve = _limiters_of(handler), functools.partial(respond_async, handler)
        return await (_serve_gated_async(limiters, request, serve) if limiters else serve(request))

    def response_for_exception(request: Any, exc: Exception) -> Any:
        """Django would log the refusal's traceback."""
        return HttpResponse(status=503) if GATED in request.META and request.META[GATED].note_error(exc) else respond_to_error(request, exc)

    BaseHandler.get_response, BaseHandler.get_response_async = get_response, get_response_async
    exception.response_for_exception = response_for_exception
