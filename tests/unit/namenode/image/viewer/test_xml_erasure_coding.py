"""Hadoop's own policies are in the XML with their schema, but in the image without it."""

from __future__ import annotations

from hdfsd.journal.editlog.xml_records import XmlElement
from hdfsd.namenode.image.packing import StringNumbers, StringTable
from hdfsd.namenode.image.viewer.xml_document import ImageDocument
from hdfsd.namenode.image.viewer.xml_erasure_coding import EC_POLICIES
from hdfsd.protocol.wire.messages import fsimage as pb

BUILT_IN = """\
<erasureCodingPolicy>
<policyId>3</policyId><policyName>RS-LEGACY-6-3-1024k</policyName><cellSize>1048576</cellSize>\
<policyState>DISABLED</policyState><ecSchema>
<codecName>rs-legacy</codecName><dataUnits>6</dataUnits><parityUnits>3</parityUnits></ecSchema>
</erasureCodingPolicy>

"""
OWN = """\
<erasureCodingPolicy>
<policyId>64</policyId><policyName>RS-2-2-64k</policyName><cellSize>65536</cellSize>\
<policyState>REMOVED</policyState><ecSchema>
<codecName>rs</codecName><dataUnits>2</dataUnits><parityUnits>2</parityUnits><extraOptions>
<option>
<key>k</key><value>v</value></option>
</extraOptions>
</ecSchema>
</erasureCodingPolicy>

"""


def test_both_directions() -> None:
    section = pb.ErasureCodingSection()
    section.policies.add(id=3, state=1)
    own = section.policies.add(id=64, state=3, name="RS-2-2-64k", cellSize=65536)
    own.schema.codecName, own.schema.dataUnits, own.schema.parityUnits = "rs", 2, 2
    own.schema.options.add(key="k", value="v")
    assert EC_POLICIES.text(section, StringTable(3)) == BUILT_IN + OWN
    node = XmlElement()
    document = f"<fsimage><E>{BUILT_IN}{OWN}</E></fsimage>"
    for item in ImageDocument("image.xml").items([document.encode()]):
        if item.element is not None:
            node.add(item.tag, item.element)
    read = pb.ErasureCodingSection()
    EC_POLICIES.read(node, read, StringNumbers())
    assert read == section
