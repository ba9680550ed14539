"""Takes an admitted request to its view and back, although its visitor leaves.

Under ASGI, Django then cancels the request wherever it is. A middleware could tell neither whether the view ran, nor its status.
So the cancellation is held back from all but an async view, which gets it as usual.
"""

import asyncio
import contextvars
import functools
import inspect
from collections.abc import Awaitable, Callable
from typing import Any

import asgiref.sync
from asgiref.sync import async_to_sync, sync_to_async
from django.core.handlers.asgi import ASGIHandler


class Visit:
    def __init__(self) -> None:
        self.has_left = False
        self._view: asyncio.Task[Any] | None = None  # while an async view runs

    @staticmethod
    def of(request: Any) -> Visit:
        return getattr(request, "brigade_visit", None) or Visit()

    def respond(self, get_response: Callable[[Any], Any], request: Any) -> Any:
        """If the visitor has left, the caller must raise CancelledError, or Django would stream to nobody."""
        if not hasattr(request, "scope") or hasattr(request, "brigade_visit"):  # WSGI, or behind another of our middlewares
            return get_response(request)
        if not watch_async_views():  # the shield would keep an async view from being cancelled
            return get_response(request)
        request.brigade_visit = self
        return async_to_sync(self._shield)(get_response, request)

    async def _shield(self, get_response: Callable[[Any], Any], request: Any) -> Any:
        async def respond() -> tuple[Any, contextvars.Context]:
            return await sync_to_async(get_response)(request), contextvars.copy_context()

        task = asyncio.create_task(respond())
        while not task.done():
            try:
                await asyncio.wait([task])
            except asyncio.CancelledError:
                self.has_left = True
                self._cancel_view()
        response, context = task.result()
        for variable, value in context.items():  # for the middlewares before ours
            variable.set(value)
        return response

    async def run_view(self, view: Callable[[], Any]) -> Any:
        self._view = asyncio.current_task()
        if self.has_left:
            asyncio.get_running_loop().call_soon(self._cancel_view)
        try:
            return await view()
        finally:
            self._view = None

    def _cancel_view(self) -> None:
        if self._view:
            self._view.cancel()


async def in_thread(work: Callable[[], Any]) -> tuple[Any, bool]:
    """Returns its result, and whether this task was cancelled meanwhile."""
    task, was_cancelled = asyncio.ensure_future(sync_to_async(work)()), False
    while not task.done():
        try:
            await asyncio.wait([task])
        except asyncio.CancelledError:
            was_cancelled = True
    return task.result(), was_cancelled


async def begin_anyway(request: Any, decide: Callable[[], Any], view: Callable[[Any], Awaitable[Any]]) -> Any:
    """The view is given what `decide` returns. It begins even if the task is cancelled meanwhile, since the request may be billed."""
    decision, was_cancelled = await in_thread(decide)
    if not (was_cancelled and (task := asyncio.current_task())):
        return await view(decision)

    def cancel_again() -> None:
        task.uncancel()  # asyncio.timeout() counts cancellations
        task.cancel()

    later = asyncio.get_running_loop().call_soon(cancel_again)
    try:
        response = await view(decision)
    finally:
        later.cancel()
    if not Visit.of(request).has_left:  # otherwise the middleware raises it, once it has seen the status
        raise asyncio.CancelledError
    return response


def server_loop() -> asyncio.AbstractEventLoop | None:
    """The event loop that waits for this thread. asgiref does not document where it keeps that."""
    loop = getattr(getattr(asgiref.sync.SyncToAsync, "threadlocal", None), "main_event_loop", None)
    return loop if loop and loop.is_running() else None


@functools.cache
def watch_async_views() -> bool:
    """Returns whether it can: Django does not document this hook.
    process_view() would be too early: those of later middlewares, such as the CSRF check, come between it and the view."""
    if not hasattr(ASGIHandler, "make_view_atomic"):
        return False

    def make_view(handler: Any, callback: Any) -> Any:
        view = super(ASGIHandler, handler).make_view_atomic(callback)

        async def watched(request: Any, /, *args: Any, **kwargs: Any) -> Any:
            return await Visit.of(request).run_view(lambda: view(request, *args, **kwargs))

        return watched if inspect.iscoroutinefunction(view) else view

    ASGIHandler.make_view_atomic = make_view
    return True
