"""Adapter. Runs `hdfsd snapshots` in this process, and describes what a restore must bring back."""

from __future__ import annotations

import io
import re
from contextlib import redirect_stderr, redirect_stdout

from hdfsd.client.acl_texts import parse_acl_spec
from hdfsd.protocol.wire.messages import client_namenode, xattr
from hdfsd.tools.copying.places import Place
from hdfsd.tools.snapshots.commands import command
from tests.support.real.trees import described


def snapshots(line: str, code: int | None = 0) -> str:
    """Runs a command line on the clusters in memory, and returns its output and its errors."""
    with redirect_stdout(io.StringIO()) as output, redirect_stderr(output):
        found = command.main(["-Dfs.defaultFS=hdfs://east", "-Ddfs.replication=1", *line.split()])
    assert code in (found, None), output.getvalue()
    return output.getvalue()


def aside(output: str, place: Place) -> Place:
    """Returns where a path lies after the restore that has printed `output` moved it aside."""
    (directory,) = re.findall(r"^What the restore replaces is moved to (.*)\.$", output, re.M)
    return place.at(directory + place.path)


def everything(top: Place) -> dict[str, object]:
    """Adds the times of directories, the storage policies and the encryption to `described`."""
    statuses = {path or ".": one for path, one in top.walk()}
    return {
        path: (*facts, (one := statuses[path]).modified_ms, one.storage_policy, one.is_encrypted)
        for path, facts in described(top).items()
    }


def set_acl(place: Place, spec: str) -> None:
    place.hdfs.attributes.modify_acl(place.path, parse_acl_spec(spec, with_permissions=True))


def set_xattr(place: Place, name: str, value: bytes = b"1") -> None:
    namespace, _, name = name.partition(".")
    attribute = xattr.XAttrProto(namespace=namespace.upper(), name=name, value=value)
    place.hdfs.attributes.set_xattr(place.path, attribute)


def set_policy(place: Place, name: str) -> None:
    request = client_namenode.SetStoragePolicyRequestProto(src=place.path, policyName=name)
    place.hdfs.call_active("setStoragePolicy", request)


def give(top: Place, owner: str) -> None:
    for _, status in list(top.walk()):
        top.hdfs.set_owner(status.path, owner, None)
