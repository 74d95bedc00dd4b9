"""Driver. WebHDFS of a DataNode: the operations that transfer file contents.

The DataNode acts as a client of HDFS here, and calls the NameNode as the user of the request. With
Kerberos it passes on the request's delegation token, which only the NameNode can verify. Statuses
and headers are those of Hadoop's WebHdfsHandler.
"""

from __future__ import annotations

from urllib.parse import quote, unquote

from hdfsd.base.config.http.web import WebHdfsSettings
from hdfsd.base.errors import (
    AccessControl,
    AuthorizationFailed,
    DeadlineExceeded,
    HdfsdError,
    IllegalArgument,
    IOFault,
    RemoteFault,
    RetriableError,
)
from hdfsd.base.ports.http import HttpRequest, HttpResponse, Proof
from hdfsd.base.tokens import Token
from hdfsd.client.gateway.known_namenodes import KnownNameNodes
from hdfsd.client.gateway.user_sessions import UserSessions
from hdfsd.client.new_file import FLAGS, NewFile
from hdfsd.daemons.web.server.cross_site import CSRF_REFUSAL, is_forged
from hdfsd.daemons.web.server.csrf import is_foreign
from hdfsd.daemons.web.server.text_responses import text_with_reason
from hdfsd.daemons.web.server.upload_origins import UploadOrigins
from hdfsd.daemons.web.webhdfs import json_replies as webhdfs_json
from hdfsd.daemons.web.webhdfs.contents import checksum_json, opened, receive
from hdfsd.daemons.web.webhdfs.operations import Rules, given_by, with_proof
from hdfsd.daemons.web.webhdfs.parameters import ParameterRules, Values
from hdfsd.daemons.web.webhdfs.query import Given, path_of
from hdfsd.daemons.web.webhdfs.redirects import IN_PATH, REDIRECTS
from hdfsd.protocol.rpc.caller import Caller
from hdfsd.protocol.security.tokens.encoding import from_url_string, parse_identifier

JSON = {"Content-Type": "application/json; charset=utf-8", "Connection": "close"}
ANY_ORIGIN = {"Access-Control-Allow-Origin": "*"}
OPENED = ANY_ORIGIN | {
    "Access-Control-Allow-Methods": "GET",
    "Content-Type": "application/octet-stream",
    "Connection": "close",
}
FILE_MODE = 0o644


def _first(given: Given, name: str) -> str:
    return given[name][0] if name in given else ""


def _token_of(proof: Proof) -> Token:
    if not proof.token:
        raise AccessControl(
            "Client cannot authenticate via:[TOKEN]: a DataNode needs the parameter delegation,"
            " which the NameNode's redirect has"
        )
    return from_url_string(proof.token)


def _decoded_twice(given: Given) -> Given:
    """Decodes `createflag` again, because Hadoop's NameNode encodes its commas twice
    (ParameterParser.createFlag)."""
    flags = _first(given, "createflag")
    return {**given, "createflag": (unquote(flags),)} if "%" in flags else given


def new_file(values: Values) -> NewFile:
    """Describes the new file from the parameters of CREATE (WebHdfsHandler.onCreate)."""
    names = values["createflag"] or {"CREATE"}
    if values["overwrite"]:
        names |= {"OVERWRITE"}
    mode = FILE_MODE if values["permission"] is None else values["permission"]
    unmasked = values["unmaskedpermission"]
    return NewFile(
        sum(FLAGS[name] for name in names),
        mode,
        mode if unmasked is None else unmasked,
        values["createparent"],
        values["replication"],
        values["blocksize"],
        keeps_access=values["permission"] is None and unmasked is None,
    )


class DataNodeWebHdfs:
    """The handler of the paths below /webhdfs/v1."""

    def __init__(
        self,
        sessions: UserSessions,
        namenodes: KnownNameNodes,
        settings: WebHdfsSettings,
        origins: UploadOrigins,
    ) -> None:
        self._csrf = settings.csrf
        self._origins = origins
        self._rules = Rules(ParameterRules(settings.user_pattern), anybody=settings.anybody)
        self._sessions = sessions
        self._namenodes = namenodes

    async def handle(self, request: HttpRequest) -> HttpResponse:
        """Handles one request."""
        # Any web site can make a browser send a POST through a form, so POSTs from other sites are
        # refused. A PUT needs no such check, because browsers first ask for permission with
        # OPTIONS.
        is_form = request.method == "POST" and is_foreign(request.headers)
        if is_form or is_forged(self._csrf, request):
            return text_with_reason(400, CSRF_REFUSAL)
        try:
            return await self._answer(request)
        except RetriableError as error:
            return _refusal(error, 503)
        except RemoteFault as error:
            return _refusal(error)
        except DeadlineExceeded as error:
            return _refusal(IOFault(str(error)), 408)
        except HdfsdError as error:
            return _refusal(IOFault(str(error)))

    async def _answer(self, request: HttpRequest) -> HttpResponse:
        given = given_by(request)
        text = _first(given, "op")
        name = text.upper()
        if request.method == "OPTIONS" and name == "CREATE":
            return HttpResponse(200, await self._origins.headers(request))
        method = "GET" if request.method == "HEAD" else request.method
        if (method, name) not in REDIRECTS:
            raise IllegalArgument(f"Invalid operation {text or 'null'}")
        token = None
        if request.proof is None:
            caller = self._rules.caller(given, request.peer)
        else:
            given, token = with_proof(given, request.proof), _token_of(request.proof)
            caller = Caller(parse_identifier(token.identifier).owner, None, request.peer)
        values = self._rules.parameters.values(method, _decoded_twice(given))
        service = _first(given, "namenoderpcaddress")
        path = path_of(request.raw_path or request.path)
        files = self._sessions.open(caller, await self._namenodes.find(service), token)
        if name == "OPEN":
            opening = files.open(path, values["offset"], values["length"])
            return await opened(request, opening, files.close, OPENED)
        try:
            if name == "GETFILECHECKSUM":
                checksum = checksum_json(await files.checksum(path))
                return HttpResponse(200, JSON, webhdfs_json.encoded(checksum))
            if name == "APPEND":
                await receive(request, await files.append(path))
                return HttpResponse(200, {"Connection": "close"})
            new = new_file(values)
            await receive(request, await files.create(path, new))
            location = f"hdfs://{service}{quote(path, safe=IN_PATH)}"
            return HttpResponse(201, ANY_ORIGIN | {"Location": location, "Connection": "close"})
        finally:
            await files.close()


def _refusal(error: RemoteFault, status: int | None = None) -> HttpResponse:
    usual, exception = webhdfs_json.fault(error)
    if isinstance(error, AuthorizationFailed):
        usual = 403
    # Without ANY_ORIGIN, a browser would hide from the NameNode's page why an upload failed.
    return HttpResponse(status or usual, JSON | ANY_ORIGIN, webhdfs_json.encoded(exception))
