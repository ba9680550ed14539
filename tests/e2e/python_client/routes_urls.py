"""The views of the Django site of routes.py. Django imports them only at its first request."""

from brigade.django import RouteLimit
from django.conf import settings
from django.http import Http404, HttpResponse, StreamingHttpResponse
from django.urls import path
from django.utils.decorators import method_decorator
from rest_framework.exceptions import APIException
from rest_framework.response import Response
from rest_framework.views import APIView
from routes import OWN_BODY, visitor, work

client = settings.BRIGADE["client"]


class Unknown(APIException):
    status_code = 401


class ByHeader:
    def authenticate(self, request):
        if visitor(request) == "nobody":
            raise Unknown
        return visitor(request), None


class Once(APIView):
    authentication_classes = (ByHeader,)

    @method_decorator(RouteLimit(client, "once", lambda request: request.user, **OWN_BODY))
    def get(self, _request):
        return Response("ok")


@RouteLimit(client, **work(visitor))
async def worker(_request, how):
    if how == "missing":
        raise Http404
    return {"plain": HttpResponse("ok"), "stream": StreamingHttpResponse(iter("ok"))}[how]


urlpatterns = [path("once", Once.as_view()), path("work/<how>", worker)]
