"""Core. The XML file of user-defined policies that `ec -addPolicies` reads.

The format and the messages are those of Hadoop's ECPolicyLoader. Unlike Hadoop, this ignores the
letter case of elements, schema ids and codecs, and accepts empty options.
"""

from __future__ import annotations

import re

from hdfsd.base.errors import ConfigError, IllegalArgument
from hdfsd.base.java.hash_map_order import hash_map_order
from hdfsd.base.texts import Element, XmlError, parse_xml
from hdfsd.protocol.erasure.layout import Layout
from hdfsd.protocol.erasure.policies import described
from hdfsd.protocol.wire.integers import uint32
from hdfsd.protocol.wire.messages import hdfs

FILE_BYTES_MAX = 1 << 20
_NO_ID = uint32(-1)
_INT_MAX = 2**31 - 1
_BAD_FILE = "Bad EC policy configuration file"
_SCHEMA_FIELDS = {
    "codec": "codec",
    "k": "numDataUnits",
    "numdataunits": "numDataUnits",
    "m": "numParityUnits",
    "numparityunits": "numParityUnits",
}
_Schema = tuple[str, int, int, tuple[tuple[str, str], ...]]
"""A codec, its numbers of data and parity units, and its options."""


def policies_in(name: str, content: bytes) -> list[hdfs.ErasureCodingPolicyProto]:
    """Returns the different policies of a file. Raises ConfigError if its structure is wrong, and
    IllegalArgument if a value is."""
    root = _root(name, content)
    version = _text(_first(root, "layoutVersion"))
    if _number(version, f"Bad layoutVersion value {version}") != 1:
        raise ConfigError("The parse failed because of bad layoutversion value")
    schemas: dict[str, _Schema] = {}
    different: set[_Schema] = set()
    for element in _children(_first(root, "schemas"), "schema"):
        schema_id, schema = element.get("id", ""), _schema(element)
        if schema in different:
            raise ConfigError(f"Repetitive schemas in EC policy configuration file: {schema_id}")
        different.add(schema)
        schemas[schema_id.strip().lower()] = schema
    policies = [_policy(each, schemas) for each in _children(_first(root, "policies"), "policy")]
    return list({policy.SerializeToString(): policy for policy in policies}.values())


def _root(name: str, content: bytes) -> Element:
    if len(content) > FILE_BYTES_MAX:
        raise ConfigError(f"{name}: larger than {FILE_BYTES_MAX} bytes: no EC policy file")
    try:
        root = parse_xml(content.lstrip())
    except XmlError as error:
        raise ConfigError(f"Failed to load EC policy file: {name}: {error.msg}") from error
    if _tag(root) != "configuration":
        raise ConfigError(f"{_BAD_FILE}: top-level element not <configuration>")
    return root


def _tag(element: Element) -> str:
    return element.tag.rpartition("}")[2].lower()


def _text(element: Element) -> str:
    if element.text is None:
        raise IllegalArgument(f"Value of <{element.tag}> is null")
    return element.text.strip()


def _first(root: Element, tag: str) -> Element:
    found = next((element for element in root.iter() if _tag(element) == tag.lower()), None)
    if found is None:
        raise ConfigError(f"{_BAD_FILE}: no <{tag}> element")
    return found


def _children(parent: Element, tag: str) -> list[Element]:
    for child in parent:
        if _tag(child) != tag:
            raise ConfigError(f"Bad element in EC policy configuration file: {child.tag}")
    return list(parent)


def _number(text: str, subject: str) -> int:
    if not re.fullmatch(r"[+-]?[0-9]{1,10}", text) or abs(int(text)) > _INT_MAX:
        raise IllegalArgument(f"{subject} is found. It should be an integer")
    return int(text)


def _schema(element: Element) -> _Schema:
    values = {
        _SCHEMA_FIELDS.get(_tag(each), each.tag): (each.text or "").strip() for each in element
    }
    codec = values.pop("codec", "").lower()
    if not codec:
        raise IllegalArgument("No codec option is provided")
    data_units, parity_units = _units(values, "numDataUnits"), _units(values, "numParityUnits")
    options = tuple((key, values[key]) for key in hash_map_order(list(values)))
    return codec, data_units, parity_units, options


def _units(values: dict[str, str], key: str) -> int:
    """Removes a number of units from the values of a schema, and returns it."""
    if key not in values:
        raise IllegalArgument("No good option for numDataUnits or numParityUnits found ")
    text = values.pop(key)
    count = _number(text, f"Option value {text} for {key}")
    if count <= 0:
        raise IllegalArgument(f"Bad option value {count} found for {key}")
    return count


def _policy(element: Element, schemas: dict[str, _Schema]) -> hdfs.ErasureCodingPolicyProto:
    values = {_tag(each): _text(each) for each in element}
    schema_id, size = values.get("schema", ""), values.get("cellsize", "0")
    cell_bytes = _number(size, f"Bad EC policy cellsize value {size}")
    schema = schemas.get(schema_id.lower())
    if schema is None or cell_bytes <= 0:
        cause = (
            f"no <schema> has the id {schema_id!r}" if schema is None else "it needs a <cellsize>"
        )
        raise ConfigError(f"Bad policy is found in EC policy configuration file: {cause}")
    if cell_bytes % 1024:
        raise IllegalArgument("cellSize must be 1024 aligned")
    codec, data_units, parity_units, options = schema
    return described(_NO_ID, Layout(codec, data_units, parity_units, cell_bytes), options)
