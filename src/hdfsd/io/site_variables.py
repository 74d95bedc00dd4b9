"""Core. Settings in environment variables, in the form of Apache Hadoop's container image.

`CORE-SITE.XML_fs.defaultFS=hdfs://nn` sets fs.defaultFS as if it were in core-site.xml. The file's
name may have any letter case, and `.` and `_` are both accepted on either side of `XML`.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import NamedTuple

_NAME = re.compile(r"([^._]+-[^._]+)[._]xml(?:!xml)?[._](.+)", re.IGNORECASE | re.DOTALL)
_ESCAPES = str.maketrans({"&": "&amp;", "<": "&lt;", ">": "&gt;"})


class SiteVariable(NamedTuple):
    name: str
    """The name of the environment variable."""
    file: str
    key: str
    value: str

    def as_xml(self) -> bytes:
        """Returns a site file with this one setting."""
        key, value = self.key.translate(_ESCAPES), self.value.translate(_ESCAPES)
        setting = f"<property><name>{key}</name><value>{value}</value></property>"
        return f"<configuration>{setting}</configuration>".encode(errors="surrogateescape")


def site_variables(environment: Mapping[str, str]) -> list[SiteVariable]:
    """Returns the settings among the variables. A value loses the double quotes around it, as in
    Apache's image, because Docker's --env-file keeps them."""
    return [
        SiteVariable(name, f"{found[1].lower()}.xml", found[2].strip(), _plain(environment[name]))
        for name in environment
        if (found := _NAME.fullmatch(name))
    ]


def _plain(value: str) -> str:
    bare = value.strip()
    return bare[1:-1] if len(bare) > 1 and bare[0] == bare[-1] == '"' else value
