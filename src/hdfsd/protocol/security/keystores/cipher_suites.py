"""Core. Chooses cipher suites by their Java names, which differ from OpenSSL's."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence

from hdfsd.base.errors import ConfigError

_NAME = re.compile(r"(?:((?:EC)?DHE-(?:ECDSA|RSA|DSS|PSK)|(?:RSA-)?PSK|SRP(?:-RSA|-DSS)?)-)?(.+)")


def java_name(name: str) -> str:
    """Converts OpenSSL's name of a suite to Java's: `ECDHE-RSA-AES128-GCM-SHA256` becomes
    `TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256`. Suites of TLS 1.3 have the same name in both."""
    match = _NAME.fullmatch(name)
    if name.startswith("TLS_") or match is None:
        return name
    cipher = re.sub(r"(AES|ARIA|CAMELLIA)(\d+)", r"\1-\2", match[2])
    cipher = re.sub(r"(\d)-SHA", r"\1-CBC-SHA", cipher)
    cipher = cipher.replace("CCM8", "CCM-8").replace("POLY1305", "POLY1305-SHA256")
    key_exchange = (match[1] or "RSA").replace("SRP", "SRP-SHA")
    return f"TLS_{key_exchange}_WITH_{cipher}".replace("-", "_")


def allowed(names: Iterable[str], included: Sequence[str], excluded: Sequence[str]) -> list[str]:
    """Returns the suites that the lists allow; an empty `included` allows all.

    As in Jetty, an entry is a name or a regular expression for names. Java's older names begin with
    SSL_. Raises ConfigError for an invalid expression.
    """

    def listed(name: str, patterns: Sequence[str]) -> bool:
        both = (java_name(name), java_name(name).replace("TLS_", "SSL_", 1))
        return any(re.fullmatch(pattern, known) for pattern in patterns for known in both)

    try:
        return [
            name
            for name in names
            if (not included or listed(name, included)) and not listed(name, excluded)
        ]
    except re.error as error:
        raise ConfigError(
            "ssl.server.include.cipher.list, ssl.server.exclude.cipher.list:"
            f" {error.pattern!r} is not a regular expression: {error}"
        ) from error
