"""Core. Verifies signatures of version 4, in a header or in a presigned URL.

botocore computes the signatures. It can only sign a request, so this module finds out what the
client has signed.
"""

from __future__ import annotations

import hmac
import re
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime
from types import SimpleNamespace
from urllib.parse import quote

from botocore.auth import SigV4Auth
from botocore.credentials import Credentials

from hdfsd.base.ports.http import HttpRequest
from hdfsd.daemons.web.s3.errors import S3Error

ALGORITHM = "AWS4-HMAC-SHA256"
UNSIGNED = "UNSIGNED-PAYLOAD"
SKEW_S_MAX = 900
PRESIGNED_S_MAX = 7 * 86_400
URL_PARAMETERS = tuple(
    f"X-Amz-{name}"
    for name in ("Algorithm", "Credential", "SignedHeaders", "Signature", "Date", "Expires")
)
_HEADER = re.compile(r"(\S+) +Credential=([^,]+), *SignedHeaders=([^,]+), *Signature=(\S+)")
_CREDENTIAL = re.compile(r"([^/]+)/(\d{8})/([\w.-]*)/s3/aws4_request")
_TIME = re.compile(r"\d{8}T\d{6}Z")


@dataclass(frozen=True, slots=True, repr=False)
class Claim:
    """A claim holds a request's signature and its parameters, none of which is verified yet."""

    key_id: str
    region: str
    timestamp: str
    signed_headers: str
    signature: str
    payload: str
    """The SHA-256 of the body, or a word that says how the body is signed instead."""


def claim_of(request: HttpRequest, now_s: float) -> Claim:
    """Returns the claim of a request whose time is valid. Raises S3Error."""
    headers, query = request.headers, request.query
    text = headers.get("authorization", "")
    if text.startswith("AWS ") or "AWSAccessKeyId" in query:
        advice = "With boto3, pass Config(signature_version='s3v4')"
        raise S3Error("InvalidRequest", f"Signatures of version 2 are refused. {advice}")
    if "x-amz-security-token" in headers or "X-Amz-Security-Token" in query:
        raise S3Error("InvalidToken", "These keys have no session token: unset AWS_SESSION_TOKEN")
    if found := _HEADER.fullmatch(text):
        algorithm, credential, signed, signature = found.groups()
        timestamp, payload = headers.get("x-amz-date", ""), headers.get("x-amz-content-sha256")
        valid_s = SKEW_S_MAX
    elif not text and all(name in query for name in URL_PARAMETERS):
        algorithm, credential, signed, signature, timestamp, expires = (
            query[name] for name in URL_PARAMETERS
        )
        payload = query.get("X-Amz-Content-Sha256", UNSIGNED)
        if not re.fullmatch(r"[0-9]{1,6}", expires) or (valid_s := int(expires)) > PRESIGNED_S_MAX:
            raise _malformed(f"X-Amz-Expires is a number of seconds up to {PRESIGNED_S_MAX}")
    else:
        raise S3Error("AccessDenied", "Every request needs a signature of version 4")
    scope = _CREDENTIAL.fullmatch(credential)
    if algorithm != ALGORITHM or scope is None or scope[2] != timestamp[:8]:
        raise _malformed(f"A signature needs {ALGORITHM}, and a credential for today and for s3")
    if payload is None:
        raise S3Error("InvalidRequest", "The header x-amz-content-sha256 is missing")
    age_s = now_s - _seconds(timestamp)
    if age_s > valid_s and not text:
        raise S3Error("AccessDenied", "Request has expired")
    if not -SKEW_S_MAX <= age_s <= valid_s:
        raise S3Error("RequestTimeTooSkewed", "The request's time is over 15 minutes off")
    return Claim(scope[1], scope[3], timestamp, signed, signature, payload)


def _seconds(timestamp: str) -> float:
    try:
        return datetime.fromisoformat(timestamp if _TIME.fullmatch(timestamp) else "").timestamp()
    except ValueError:
        raise _malformed("X-Amz-Date is a time such as 20270131T235959Z") from None


def _malformed(rule: str) -> S3Error:
    return S3Error("AuthorizationHeaderMalformed", rule)


class Signatures:
    """The chain of signatures of one request: its own, and then those of its body's chunks."""

    def __init__(self, request: HttpRequest, claim: Claim, secret: str) -> None:
        """Verifies the request's own signature. Raises S3Error."""
        self.claim = claim
        self._signer = SigV4Auth(Credentials(claim.key_id, secret), "s3", claim.region)
        parameters = [one for one in request.query.items() if one[0] != "X-Amz-Signature"]
        self._request = SimpleNamespace(
            params=parameters, url="", context={"timestamp": claim.timestamp}
        )
        lines = (
            *(
                request.method,
                quote(request.path),
                self._signer.canonical_query_string(self._request),
            ),
            *(
                _canonical(request.headers, claim.signed_headers),
                claim.signed_headers,
                claim.payload,
            ),
        )
        try:
            text = self._signer.string_to_sign(self._request, "\n".join(lines))
        except UnicodeEncodeError:
            raise S3Error("InvalidArgument", "A header is not in UTF-8") from None
        self._verify(text, claim.signature)

    def verify_next(self, kind: str, hashes: str, signature: str) -> None:
        """Verifies the next chunk, whose `kind` is PAYLOAD or TRAILER. Raises S3Error."""
        scope = self._signer.credential_scope(self._request)
        lines = f"{ALGORITHM}-{kind}", self.claim.timestamp, scope, self._previous, hashes
        self._verify("\n".join(lines), signature)

    def _verify(self, text: str, signature: str) -> None:
        self._previous: str = self._signer.signature(text, self._request)
        if not (signature.isascii() and hmac.compare_digest(self._previous, signature)):
            advice = "Check the secret, and that no proxy changes the header Host or the path"
            raise S3Error("SignatureDoesNotMatch", f"The signature is wrong. {advice}")


def _canonical(headers: Mapping[str, str], signed: str) -> str:
    """Returns the signed headers. All that are particular to S3 must be among them, or whoever has
    a presigned URL for an upload could turn it into a copy of any object."""
    names = signed.split(";")
    for name in ("host", *(name for name in headers if name.startswith("x-amz-"))):
        if name not in names and name != "x-amz-content-sha256":
            raise S3Error("AccessDenied", f"The header {name} is not signed")
    return "".join(f"{name}:{' '.join(headers.get(name, '').split())}\n" for name in names)
