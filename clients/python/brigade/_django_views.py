"""Puts a frame around each view and all its decorators. Only there does a route's limit see the response that the view's value becomes."""

import asyncio
import functools
import inspect
from collections.abc import Callable
from typing import Any

from django.core.handlers.base import BaseHandler

from ._django_visits import Visit, in_thread

ROUTE_LIMITS = "brigade.route_limits"  # in a request's META, inside the frame: a Conclusion for each limit that was asked

Respond = Callable[[], Any]  # returns the response, or raises what the view has raised
Conclusion = Callable[[Any, Respond], Any]  # is given the request, and returns its response


def is_async(view: Any) -> bool:
    """The `dispatch` of a class with async handlers is a plain method that returns a coroutine. method_decorator binds it in a partial."""
    method = getattr(view, "func", view)
    is_dispatch = getattr(view, "__name__", "") == "dispatch"
    return bool(inspect.iscoroutinefunction(view) or (is_dispatch and getattr(getattr(method, "__self__", None), "view_is_async", False)))


def framed(view: Callable[..., Any]) -> Callable[..., Any]:
    """Only the outermost frame of a request does anything."""
    def run(request: Any, /, *args: Any, **kwargs: Any) -> Any:
        if ROUTE_LIMITS in request.META:
            return view(request, *args, **kwargs)
        request.META[ROUTE_LIMITS] = []
        try:
            respond = _returning(view(request, *args, **kwargs))
        except BaseException as error:  # noqa: BLE001 (it is raised again)
            respond = _raising(error)
        return _conclude(request, request.META.pop(ROUTE_LIMITS), respond)

    async def run_async(request: Any, /, *args: Any, **kwargs: Any) -> Any:
        if ROUTE_LIMITS in request.META:
            return await view(request, *args, **kwargs)
        request.META[ROUTE_LIMITS] = []
        try:
            respond = _returning(await view(request, *args, **kwargs))
        except (Exception, asyncio.CancelledError) as error:  # noqa: BLE001 (it is raised again)
            respond = _raising(error)
        if not (conclusions := request.META.pop(ROUTE_LIMITS)):
            return respond()
        response, was_cancelled = await in_thread(lambda: _conclude(request, conclusions, respond))  # the client blocks
        if was_cancelled and not Visit.of(request).has_left:
            raise asyncio.CancelledError
        return response

    return run_async if inspect.iscoroutinefunction(view) else run


def deferred(view: Callable[..., Any], conclusion: Conclusion) -> Callable[..., Any]:
    """For an async generator, which django-ninja takes as a view. Its body runs after the frame, so the frame can still refuse it."""
    class Deferred(functools.partial[Any]):  # `inspect` sees through a partial, and still finds an async generator
        def __call__(self, /, *args: Any, **kwargs: Any) -> Any:
            args[0].META.get(ROUTE_LIMITS, []).append(conclusion)
            return view(*args, **kwargs)

    return functools.wraps(view)(Deferred(view))


def _returning(value: object) -> Respond:
    return lambda: value


def _raising(error: BaseException) -> Respond:
    def respond() -> Any:
        raise error

    return respond


def _conclude(request: Any, conclusions: list[Conclusion], respond: Respond) -> Any:
    for conclusion in reversed(conclusions):
        respond = functools.partial(conclusion, request, respond)
    return respond()


@functools.cache
def frame_views() -> None:
    """Django does not document this hook. Without it, as for a view that a test calls directly, each RouteLimit is its own frame."""
    if make_view_atomic := getattr(BaseHandler, "make_view_atomic", None):
        BaseHandler.make_view_atomic = lambda handler, view: framed(make_view_atomic(handler, view))
