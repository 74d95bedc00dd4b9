"""The interface of the extension in native/."""

from collections.abc import Callable
from typing import Any, Generic, TypeAlias, TypeVar

from hdfsd.base.ids import BlockId, Epoch, TxId

VERSION: str

_T = TypeVar("_T")
_Block: TypeAlias = tuple[int, int, int]
"""Id, length, generation stamp."""
_BlockChanges: TypeAlias = tuple[
    list[bytes], list[tuple[int, _Block, int]], list[tuple[int, _Block]], list[BlockId]
]
"""New complete blocks as columns, new ones being written, completed ones, removed ones."""
_Answered: TypeAlias = tuple[int, bytes]
"""The number of answered calls, and the frames of their replies."""
_Batch: TypeAlias = tuple[str, tuple[Epoch, int, TxId, TxId], tuple[TxId, TxId, bytes]]
"""The id of the journal, a journal.acceptor.BatchHead, and the fields of an Append."""
_Reading: TypeAlias = tuple[object, object, int | None]
"""The namespace, the caller, and on an observer its last transaction."""

class RetryCache(Generic[_T]):
    found_count: int
    added_count: int
    def __init__(
        self, life_ms: int, entries_max: int, known_call: Callable[..., _T], created: type
    ) -> None: ...
    def __len__(self) -> int: ...
    def find(self, client_id: bytes, call_id: int, now_ms: int) -> _T | None: ...
    def add(self, client_id: bytes, call_id: int, answer: object, now_ms: int) -> None: ...
    def expire(self, now_ms: int) -> bool: ...

class Replies:
    def start_sending(self, socket: int) -> None: ...
    def finish(self) -> tuple[int, bytes]: ...

def replay(
    edits: object, namespace: object, rules: object, retry: object, now_ms: int
) -> tuple[int, int, _BlockChanges] | None: ...
def read_batch(run: object) -> tuple[_Batch, _Answered] | None: ...
def walk_frames(data: bytes, position: int, txid: int) -> tuple[int, int]: ...
def call_frame(
    method: bytes,
    payload: bytes,
    client_id: bytes,
    call_id: int,
    retry_count: int,
    state_id: int | None,
) -> bytes: ...
def split_replies(data: bytes, frame_bytes_max: int, response: type, events: list[_T]) -> int: ...
def split_calls(data: bytes, frame_bytes_max: int, request: type, events: list[_T]) -> int: ...
def get_file_info(run: object, reading: _Reading) -> _Answered: ...
def get_content_summary(run: object, reading: _Reading, step: int) -> _Answered: ...
def get_listing(
    run: object, reading: _Reading, locating: tuple[object, str] | None = None
) -> _Answered: ...
def get_block_locations(
    run: object,
    reading: _Reading,
    blocks: object,
    address: str,
    atime_min_ms: int | None,
    tokens: object | None = None,
) -> tuple[int, bytes | Replies]: ...
def change(run: object, writing: object) -> tuple[_Answered, bytes, int, list[BlockId]]: ...
def take_replicas(
    data: bytes, start: int, rules: object, storage: object, blocks: tuple[object, object, int]
) -> tuple[int, bytes, int]: ...
def chunk_crcs(kind: int, chunk_bytes: int, data: bytes | bytearray | memoryview) -> bytes: ...

_Lengths: TypeAlias = tuple[int, int, bytes]
_Connection: TypeAlias = tuple[int, memoryview, int, int]
_FileRange: TypeAlias = tuple[int, int, int]

class Relay:
    def __init__(self, lengths: _Lengths) -> None: ...
    def lengths(self) -> _Lengths: ...
    def run(
        self,
        rules: object,
        upstream: _Connection,
        mirror: _Connection | None,
        waiting: list[tuple[int, int]],
    ) -> dict[str, Any]: ...

def open_replica(
    paths: tuple[str, str], sizes: tuple[int, int], header: bytes
) -> tuple[int, int] | None: ...
def close_replica(data: int, meta: int) -> None: ...
def send_ranges(
    socket: int, head: bytes, ranges: tuple[_FileRange, _FileRange], tail: bytes
) -> bytes | None: ...
