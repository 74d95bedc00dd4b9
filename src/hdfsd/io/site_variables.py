"""Core. Settings in environment variables, in the form of Apache Hadoop's container image.

`CORE-SITE.XML_fs.defaultFS=hdfs://nn` sets fs.defaultFS as if it were in core-site.xml. The file's
name may have any letter case, and `.` and `_` are both accepted on either side of `XML`. A shell's
names can't contain dots or hyphens, so `CORE_SITE_XML_FS_DEFAULTFS` works too, for hdfsd's own
files and the known keys.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from functools import cache
from typing import NamedTuple

from hdfsd.base.config.keys import DEPRECATED, KEYS

_OWN_FILE = (
    "(?:core|hdfs|httpfs|kms)[-_.]site|kms[-_.]acls|hadoop[-_.]policy|ssl[-_.](?:client|server)"
)
_NAME = re.compile(rf"(?is)([^._]+-[^._]+|{_OWN_FILE})[-._]xml(?:!xml)?[-._](.+)")
_OTHER_FORM = re.compile(r"(?is)(core|hdfs|httpfs|kms)[-_.](?:site|conf)[-_.](.+)")
"""The forms of other container images, which lack `XML`."""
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
        SiteVariable(name, _file_of(found[1]), _key_of(found[2]), _plain(environment[name]))
        for name in environment
        if (found := _NAME.fullmatch(name))
    ]


def unused_variables(environment: Mapping[str, str]) -> list[str]:
    """Returns a warning for each variable that looks like a setting, but can't be one."""
    warnings = []
    for name in environment:
        if found := _NAME.fullmatch(name):
            key = _key_of(found[2])
            is_respelt = key.isupper() or ("_" in key and "." not in key)
            if is_respelt and re.fullmatch(_OWN_FILE, found[1].lower()):
                warnings.append(
                    f"{name} has no effect, because {key} is not a known key: write the key with"
                    " its dots and its letter case"
                )
        elif (found := _OTHER_FORM.fullmatch(name)) and _folded(found[2]) in _known_keys():
            right = f"{found[1].upper()}-SITE.XML_{_key_of(found[2])}"
            warnings.append(f"{name} has no effect: name the variable {right}")
    return warnings


def _file_of(typed: str) -> str:
    return f"{re.sub('[_.]', '-', typed.lower())}.xml"


def _key_of(typed: str) -> str:
    """Returns the known key that differs only in letter case and separators, or else the text."""
    key = typed.strip()
    return key if key in KEYS or key in DEPRECATED else _known_keys().get(_folded(key), key)


def _folded(key: str) -> str:
    return re.sub("[-_.]+", ".", key.lower())


@cache
def _known_keys() -> dict[str, str]:
    """Returns the keys by their folded form. A current key wins over a deprecated one."""
    return {_folded(key): key for key in (*DEPRECATED, *KEYS)}


def _plain(value: str) -> str:
    bare = value.strip()
    return bare[1:-1] if len(bare) > 1 and bare[0] == bare[-1] == '"' else value
