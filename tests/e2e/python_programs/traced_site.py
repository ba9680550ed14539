"""examples/traced_client.py with the OpenTelemetry SDK. /spans returns the finished spans, and is neither traced nor limited."""

import json

import traced_client
from opentelemetry import trace
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter
from starlette.responses import JSONResponse
from starlette.types import Receive, Scope, Send

exporter, provider = InMemorySpanExporter(), TracerProvider()
provider.add_span_processor(SimpleSpanProcessor(exporter))
trace.set_tracer_provider(provider)


async def app(scope: Scope, receive: Receive, send: Send) -> None:
    if scope.get("path") == "/spans":
        await JSONResponse([json.loads(span.to_json()) for span in exporter.get_finished_spans()])(scope, receive, send)
    else:
        await traced_client.app(scope, receive, send)
