"""Turns the failure of an ASGI request that a gate has refused into its 503."""

from typing import Any

from ._gated_requests import GatedRequest, is_refusal


async def serve_gated(gated: GatedRequest, app: Any, scope: dict[str, Any], receive: Any, send: Any) -> None:
    has_begun = is_replaced = False

    async def send_or_refuse(message: dict[str, Any]) -> None:
        nonlocal has_begun, is_replaced
        if message["type"] == "http.response.start":
            has_begun, is_replaced = True, gated.answer(message["status"])
            if is_replaced:
                await _refuse(gated, scope, message.get("headers", ()), send)
        if not is_replaced:
            await send(message)

    try:
        await app(scope, receive, send_or_refuse)
    except Exception as error:
        if not has_begun and (is_replaced := gated.answer(500)):
            await _refuse(gated, scope, (), send)
        if not (is_replaced and is_refusal(error)):
            raise
    finally:
        gated.answer(0)  # the request may have been cancelled, and its jobs go on


async def _refuse(gated: GatedRequest, scope: dict[str, Any], headers: Any, send: Any) -> None:
    from starlette.requests import Request

    from ._asgi_refusal import response_of, send_with
    own = response_of(await gated.refusal(Request(scope), is_async=True))
    names = {b"content-encoding", b"content-length", b"transfer-encoding", *(name for name, _ in own.raw_headers)}
    lines = [line for line in headers if line[0].lower() not in names] + own.raw_headers
    await send_with(own, lines, scope, send)
