"""Core. Decides whether pages of other web sites may show a daemon's pages in frames
(dfs.xframe.*).

A page in a frame could be covered, so that users click on what they don't see.
"""

from __future__ import annotations

from dataclasses import replace

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.ports.http import HttpResponse

HEADER, POLICY = "x-frame-options", "content-security-policy"
_ANCESTORS = "frame-ancestors 'self'"
VALUES = {"SAMEORIGIN": _ANCESTORS, "DENY": "frame-ancestors 'none'", "ALLOW-FROM": ""}
"""The values of HttpServer2.XFrameOption, each with the policy that current browsers read instead.
No key names the site of ALLOW-FROM, so browsers ignore that value."""
ALWAYS = {"X-Content-Type-Options": "nosniff", "X-XSS-Protection": "1; mode=block"}
"""The headers that Hadoop's servers send with every page."""


class FrameHeaders:
    def __init__(self, conf: Configuration) -> None:
        """Reads the settings dfs.xframe.*. Raises ConfigError."""
        key = "dfs.xframe.value"
        self._value = (conf.get(key) or "").upper()
        if self._value not in VALUES:
            raise conf.bad_value(key, f"one of {', '.join(VALUES)}")
        if not conf.get_bool("dfs.xframe.enabled"):
            self._value = ""

    def on(self, response: HttpResponse) -> HttpResponse:
        """Returns the response with the headers that the settings ask for."""
        given = {name.lower() for name in response.headers}
        headers = {name: text for name, text in ALWAYS.items() if name.lower() not in given}
        for name, text in response.headers.items():
            if name.lower() == POLICY:
                headers[name] = text.replace(_ANCESTORS, VALUES.get(self._value, ""))
            elif name.lower() != HEADER:
                headers[name] = text
        if self._value:
            headers["X-FRAME-OPTIONS"] = self._value
        return replace(response, headers=headers)
