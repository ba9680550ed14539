"""What Django, REST Framework and django-ninja accept as a view's answer, for `refusal`."""

import importlib
from collections.abc import Callable
from typing import Any

from django.core.exceptions import BadRequest, PermissionDenied, SuspiciousOperation
from django.core.handlers.exception import response_for_exception
from django.http import Http404, JsonResponse
from django.utils.functional import Promise

from ._refusal_pages import is_response


def page_of(value: Any, instead: Callable[[Exception], Any]) -> Any:
    """`instead` gives the response for a template that fails. Django renders a view's only after its middlewares have seen it."""
    def render_or_replace() -> Any:
        try:
            return type(value).render(value)
        except Exception as error:  # noqa: BLE001 (the application's own template)
            return instead(error)

    if isinstance(value, Promise):
        return str(value)
    if not is_response(value):
        return JsonResponse(value, safe=False)
    if hasattr(type(value), "rendered_content") and not hasattr(value, "accepted_renderer") and hasattr(value, "data"):
        renderer = importlib.import_module("rest_framework.renderers").JSONRenderer()  # unless a view of REST Framework chooses another
        value.accepted_renderer, value.accepted_media_type, value.renderer_context = renderer, renderer.media_type, {}
    if hasattr(type(value), "render"):
        value.render = render_or_replace
    return value


def page_for_error(request: Any, error: Any) -> Any:
    """Outside of a view, where the handlers of REST Framework and django-ninja are out of reach. Raises what stands for no response."""
    if isinstance(error, (BadRequest, Http404, PermissionDenied, SuspiciousOperation)):
        return response_for_exception(request, error)
    if not isinstance(status := getattr(error, "status_code", None), int) or status == 500:
        raise error
    detail = getattr(error, "detail", str(error))
    return JsonResponse(detail if isinstance(detail, (dict, list)) else {"detail": detail}, status=status, safe=False)
