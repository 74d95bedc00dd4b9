"""Core. Finds string fields that are not UTF-8, which upb returns as bytes instead of str.

Proto2 parsers do not check them; Java's replaces invalid bytes. A name of type bytes would break
the code that stores it, so such messages are refused when they are received (P9).
"""

from __future__ import annotations

from functools import cache
from typing import cast

from google.protobuf.descriptor import Descriptor, FieldDescriptor
from google.protobuf.descriptor_pb2 import FieldDescriptorProto, FileDescriptorProto
from google.protobuf.descriptor_pool import DescriptorPool
from google.protobuf.message import DecodeError
from google.protobuf.message_factory import GetMessageClass

from hdfsd.protocol.wire.messages import Message


def bad_string(message: Message, serialised: bytes) -> str | None:
    """Returns the name of a string field with bytes that are not UTF-8, or None. `serialised` is
    what the message was parsed from."""
    if serialised.isascii():
        return None
    try:
        _strict_type(cast(Descriptor, message.DESCRIPTOR)).FromString(serialised)
    except DecodeError:
        return _search(message)
    return None


@cache
def _strict_type(root: Descriptor) -> type[Message]:
    """Builds a proto3 type with the strings of a message at any depth. Its parser refuses invalid
    strings, and is several times as fast as a search in Python."""
    file, types = FileDescriptorProto(name="strict", syntax="proto3"), [root]
    for number, descriptor in enumerate(types):
        fields = file.message_type.add(name=f"M{number}").field
        for field in descriptor.fields:
            copy = FieldDescriptorProto(
                name=f"f{field.number}",
                number=field.number,
                label=FieldDescriptorProto.LABEL_OPTIONAL,
            )
            if field.message_type is not None:
                if field.message_type not in types:
                    types.append(field.message_type)
                copy.type, copy.type_name = (
                    copy.TYPE_MESSAGE,
                    f".M{types.index(field.message_type)}",
                )
                fields.append(copy)
            elif field.type == FieldDescriptor.TYPE_STRING:
                copy.type = copy.TYPE_STRING
                fields.append(copy)
    pool = DescriptorPool()
    pool.Add(file)
    return GetMessageClass(pool.FindMessageTypeByName("M0"))


def _search(message: Message) -> str | None:
    for field, value in message.ListFields():
        items = value if field.is_repeated else (value,)
        if field.type == FieldDescriptor.TYPE_STRING and bytes in map(type, items):
            return str(field.name)
        if field.message_type is not None and (
            found := next(filter(None, map(_search, items)), None)
        ):
            return f"{field.name}.{found}"
    return None
