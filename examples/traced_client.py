"""Gives each decision of a middleware or a route's limit an OpenTelemetry span: uvicorn traced_client:app

The spans go to the tracer provider that your application has set up.
"""

from collections.abc import Iterable, Mapping
from typing import Any

from brigade import AsyncClient, Decisions, address_key
from brigade.fastapi import RateLimit
from fastapi import FastAPI
from opentelemetry import trace

tracer = trace.get_tracer("brigade")


class TracedClient(AsyncClient):
    async def acquire_all(self, requests: Iterable[Mapping[str, object]], **options: Any) -> Decisions:
        requests = list(requests)
        with tracer.start_as_current_span("brigade.acquire_all", kind=trace.SpanKind.CLIENT) as span:
            span.set_attribute("brigade.limits", [str(one["limit"]) for one in requests])  # no keys: they identify people
            answer = await super().acquire_all(requests, **options)
            span.set_attributes({"brigade.decided": answer.decided, "brigade.admitted": answer.admitted})
            if not answer.decided:  # a refusal is no error, but an outage is
                span.set_status(trace.StatusCode.ERROR, "no node decided")
            if not answer.admitted:
                span.set_attributes({"brigade.refused_by": answer.refused_by or "", "brigade.reason": answer.reason or "",
                                     "brigade.retry_after_ms": answer.retry_after_ms})
            return answer


app = FastAPI()
app.add_middleware(RateLimit, client=TracedClient("127.0.0.1:7421,127.0.0.2:7421,127.0.0.3:7421"), limit="visitors",
                   key=lambda request: address_key(request.client.host))


@app.get("/")
async def home() -> str:
    return "hello"
