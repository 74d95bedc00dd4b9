"""Adapter. `hdfsd debug verifyMeta` and `computeMeta`: the checksums of a block file."""

from __future__ import annotations

import os
import struct
import sys
from collections.abc import Iterator
from itertools import zip_longest
from pathlib import Path
from typing import BinaryIO

from hdfsd.base.command_parser import parse_by_name
from hdfsd.base.command_syntax import (
    Argument,
    Option,
    Source,
    Syntax,
)
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.client import DataTransferSettings
from hdfsd.base.errors import CorruptData
from hdfsd.protocol.wire.checksum import CRC_BYTES, META_HEADER_BYTES, ChecksumType, ChunkChecksum
from hdfsd.tools.console.local_files import replaced

READ_BYTES = 1 << 20
BLOCK = Option("-block", Argument("<block-file>", Source.LOCAL_FILES))
META = Option("-meta", Argument("<metadata-file>", Source.LOCAL_FILES), required=True)
OUT = Option("-out", Argument("<output-metadata-file>", Source.LOCAL_FILES), required=True)
VERIFY, COMPUTE = Syntax(META, BLOCK), Syntax(BLOCK.as_required(), OUT)


def run_verify(conf: Configuration, words: list[str]) -> int:
    """Prints the type of the checksums; with a block file, also checks its data."""
    line = parse_by_name(Syntax(BLOCK, META), words)
    block = line.get(BLOCK.name)
    meta = line.get(META.name)
    if meta is None:
        print("You must specify a meta file with -meta", file=sys.stderr)
        return 1
    try:
        with open(meta, "rb") as sums:
            checksum = ChunkChecksum.of_meta_header(sums.read(META_HEADER_BYTES), meta)
            kind, size = checksum.kind.name, checksum.bytes_per_checksum
            print(f"Checksum type: DataChecksum(type={kind}, chunkSize={size})")
            return 0 if block is None else _verify(checksum, sums, block)
    except (OSError, CorruptData) as error:
        print(f"Failed to read HDFS metadata file header for {meta}: {error}", file=sys.stderr)
        return 1


def _verify(checksum: ChunkChecksum, sums: BinaryIO, path: str) -> int:
    try:
        with open(path, "rb") as data:
            fault = first_fault(checksum, data, sums, path)
    except OSError as error:
        print(f"Failed to open HDFS block file for {path}: {error}", file=sys.stderr)
        return 1
    if fault is not None:
        print(f"verifyChunkedSums error: org.apache.hadoop.fs.ChecksumException: {fault}")
        return 1
    print(f"Checksum verification succeeded on block file {path}")
    if rest := os.fstat(sums.fileno()).st_size - sums.tell():
        more = rest // max(checksum.crc_bytes, 1) * checksum.bytes_per_checksum
        print(
            f"{path} is cut short: the metadata file has checksums of up to {more} further bytes",
            file=sys.stderr,
        )
    return 0


def first_fault(checksum: ChunkChecksum, data: BinaryIO, sums: BinaryIO, name: str) -> str | None:
    """Describes the first chunk that does not match its checksum. Returns None if all chunks
    match."""
    at = 0
    for part in _parts(checksum, data):
        found = checksum.crcs(part)
        stored = sums.read(len(found))
        if found != stored:
            pairs = enumerate(zip_longest(_crcs(found), _crcs(stored)))
            index, computed, expected = next((i, a, b) for i, (a, b) in pairs if a != b)
            where = f"for file {name} at position {at + index * checksum.bytes_per_checksum}"
            if expected is None:
                return f"No checksum {where}: the metadata file is cut short"
            kind = checksum.kind.name
            return (
                f"Checksum {kind} not matched {where}:"
                f" expected={expected:X} but computed={computed:X}, algorithm={kind}"
            )
        at += len(part)
    return None


def _parts(checksum: ChunkChecksum, data: BinaryIO) -> Iterator[bytes]:
    step = checksum.bytes_per_checksum
    while part := data.read(max(READ_BYTES // step, 1) * step):
        yield part


def _crcs(joined: bytes) -> list[int]:
    whole = len(joined) // CRC_BYTES
    return list(struct.unpack_from(f">{whole}I", joined))


def run_compute(conf: Configuration, words: list[str]) -> int:
    """Writes a new meta file for a block file; each kind of wrong use has its own exit code."""
    line = parse_by_name(COMPUTE, words)
    block = line.get(BLOCK.name)
    if block is None:
        print("You must specify a block file with -block", file=sys.stderr)
        return 2
    if not Path(block).is_file():
        print(f"Block file <{block}> does not exist or is not a file", file=sys.stderr)
        return 3
    meta = line.get(OUT.name)
    if meta is None:
        print("You must specify a output file with -out", file=sys.stderr)
        return 4
    if os.path.lexists(meta):
        print("output file already exists!", file=sys.stderr)
        return 5
    settings = DataTransferSettings.from_configuration(conf)
    checksum = ChunkChecksum(ChecksumType[settings.checksum_type], settings.bytes_per_checksum)
    with open(block, "rb") as data, replaced(meta) as target:
        target.write(checksum.meta_header())
        for part in _parts(checksum, data):
            target.write(checksum.crcs(part))
    print(
        f"Checksum calculation succeeded on block file {block} saved metadata to meta file {meta}"
    )
    return 0
