"""Core. Erasure-coding policies in an image's XML."""

from __future__ import annotations

import re
from typing import Any

from hdfsd.journal.editlog.xml_records import XmlElement
from hdfsd.namenode.image.packing import StringNumbers, StringTable
from hdfsd.namenode.image.viewer.xml_elements import (
    TEXT,
    UINT32,
    Fields,
    Group,
    Groups,
    Leaf,
    Wrapped,
    enum,
)
from hdfsd.namenode.namespace.state.tables.retained import BUILT_IN_EC_NAMES
from hdfsd.protocol.wire.messages import hdfs

_EC_POLICY = re.compile(r"(.+)-(\d+)-(\d+)-(\d+)k")


class _EcPolicy(Fields):
    """An erasure-coding policy. Images contain only the id and the state of Hadoop's built-in
    policies, but the XML has all their fields."""

    def text(self, message: Any, strings: StringTable) -> str:
        name = BUILT_IN_EC_NAMES.get(message.id)
        match = _EC_POLICY.fullmatch(name or "")
        if match is not None:
            whole = hdfs.ErasureCodingPolicyProto(
                id=message.id, name=name, state=message.state, cellSize=int(match[4]) * 1024
            )
            whole.schema.codecName = match[1].lower()
            whole.schema.dataUnits, whole.schema.parityUnits = int(match[2]), int(match[3])
            message = whole
        return super().text(message, strings)

    def read(self, node: XmlElement, message: Any, strings: StringNumbers) -> None:
        super().read(node, message, strings)
        if message.id in BUILT_IN_EC_NAMES:
            for field in ("name", "schema", "cellSize"):
                message.ClearField(field)


_EC_OPTION = Fields(
    Leaf("key", "key", TEXT, needed=True), Leaf("value", "value", TEXT, needed=True)
)
_EC_SCHEMA = Fields(
    Leaf("codecName", "codecName", TEXT, needed=True),
    Leaf("dataUnits", "dataUnits", UINT32, needed=True),
    Leaf("parityUnits", "parityUnits", UINT32, needed=True),
    Wrapped("extraOptions", Groups("option", "options", _EC_OPTION, begin="\n"), begin="\n"),
)
EC_POLICIES = Groups(
    "erasureCodingPolicy",
    "policies",
    _EcPolicy(
        Leaf("policyId", "id", UINT32, needed=True),
        Leaf("policyName", "name", TEXT, needed=True),
        Leaf("cellSize", "cellSize", UINT32, needed=True),
        Leaf("policyState", "state", enum(hdfs.ErasureCodingPolicyState)),
        Group("ecSchema", "schema", _EC_SCHEMA, begin="\n"),
    ),
    begin="\n",
    end="\n\n",
)
