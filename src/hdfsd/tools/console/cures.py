"""Core. Cures for common mistakes. The error messages match Hadoop's, so they lack a cure."""

from __future__ import annotations

import re
from collections.abc import Iterable
from difflib import get_close_matches

SIMILARITY_MIN = 0.7
_MISSING = "': No such file or directory"
_UPLOAD = "(put|copyFromLocal|moveFromLocal)"
_FILE_CURES = {
    f"^mkdir: .*{_MISSING}$": "the parent directory is missing; -mkdir -p creates it too",
    f"{_MISSING}: `file:": "the local directory is missing; create it with mkdir -p",
    f"{_MISSING}: `": "the target's directory is missing; create it with hdfsd dfs -mkdir -p",
    f"^{_UPLOAD}: .*{_MISSING}$": "name existing local files first, and their place in HDFS last",
    f"^(ls|cat|get|du|rm): `[^/:][^:]*{_MISSING}$": (
        "a relative path in HDFS starts at your home directory; hdfsd dfs -ls / lists the root"
    ),
    "^(put|get|cp|copy\\w+): .*': File exists$": "-f replaces the existing file",
    "^mv: .*': File exists$": "-mv replaces no file; choose another name, or remove the target",
    "^rm: .*': Is a directory$": "-rm -r removes a directory with all its contents",
    "^rmdir: .*': Directory is not empty$": "-rm -r removes a directory with all its contents",
    "^(cat|head|tail|text): .*': Is a directory$": "name a file in it; -ls lists them",
    "Permission denied: user=": "ask the owner or the superuser for access (-chmod, -setfacl)",
    "[Ss]uperuser privilege is required": "run the command as the user of the NameNode",
    "Name node is in safe mode": "safe mode forbids changes; hdfsd doctor says how to end it",
    "quota .* is exceeded": "hdfsd dfs -count -q -v DIR shows the quotas; dfsadmin changes them",
    "not a snapshottable directory": "the superuser must run hdfsd dfsadmin -allowSnapshot DIR",
    "is not supported in state standby": (
        "this NameNode is not active; hdfs://NAMESERVICE finds the active one, if there is any"
    ),
}
"""The cures for refused operations on files, by the pattern of the error line. Scripts expect such
errors and parse them."""
_COMMAND_CURES = {
    "^-rm: Illegal option -(?i:rf|fr)$": "write each option on its own: -r -f",
    "^-ls: Illegal option -[la]+h?$": "-ls always shows all files with their details",
    "^-chmod: .*does not match the expected pattern": "write a mode such as 755 or u+x,go-w",
    "No FileSystem for scheme": "use hdfs://, webhdfs://, swebhdfs://, viewfs:// or file://",
    "Incomplete HDFS URI": "write hdfs://HOST:PORT/PATH or hdfs://NAMESERVICE/PATH",
    "Name or service not known|failure in name resolution": (
        "the word after :// must be a host or a nameservice of HADOOP_CONF_DIR;"
        " a path alone is hdfs:///PATH"
    ),
    "Connection refused": (
        "nothing listens there; check the address, or start a local cluster with hdfsd cluster up"
    ),
    "the server closed the connection": (
        "hdfs:// needs a NameNode's RPC port (by default 8020); if this is its HTTPS port,"
        " use swebhdfs://"
    ),
    "Remote end closed connection without response": "if this is an HTTPS port, use swebhdfs://",
    "WRONG_VERSION_NUMBER|record layer failure": (
        "this port has no TLS; use webhdfs:// for an HTTP port, and hdfs:// for an RPC port"
    ),
    "Unexpected HTTP response: code=404": (
        "this port has no WebHDFS; use the NameNode's web port (by default 9870),"
        " or hdfs:// for its RPC port"
    ),
    "Unknown protocol: .*ClientProtocol": (
        "this daemon is no NameNode; hdfsd getconf -nnRpcAddresses lists their addresses"
    ),
}
"""The cures for wrong options and addresses."""


def cure_for(line: str, *, may_be_parsed: bool = False) -> str | None:
    """Returns the cure for an error line, which begins with the name of its command. The first
    matching row applies. If a script may parse the line, errors about files get no cure."""
    if "blk_" in line:
        return None  # The addresses of a block are those of DataNodes, which no user has typed.
    cures = _COMMAND_CURES if may_be_parsed else _FILE_CURES | _COMMAND_CURES
    return next((cure for pattern, cure in cures.items() if re.search(pattern, line)), None)


def closest(word: str, names: Iterable[str]) -> str | None:
    """Returns the name that a word probably means, whatever its case and its leading hyphens."""
    known = {name.lstrip("-").lower(): name for name in names}
    typed = word.lstrip("-").lower()
    found = get_close_matches(typed, known, cutoff=SIMILARITY_MIN)
    found.sort(key=lambda name: name[:1] != typed[:1])  # The first letter is rarely wrong.
    return known[found[0]] if found else None
