"""Adapter. The storage policy satisfier: runs the mover on the paths that users have queued.

Behaviour: Hadoop's ExternalStoragePolicySatisfier.
"""

from __future__ import annotations

import logging
import time
from collections.abc import Iterable, Iterator
from typing import NoReturn

from hdfsd.base.errors import (
    HdfsdError,
    InvariantBroken,
    RemoteFault,
    RetriableError,
    SafeModeFault,
    StandbyError,
)
from hdfsd.base.paths import RESERVED_INODES
from hdfsd.protocol.wire.messages import namenode, xattr
from hdfsd.protocol.wire.storage_policies import SATISFY_XATTR
from hdfsd.tools.balancing.engine import Engine, now_ms
from hdfsd.tools.balancing.mover import File, files_below, satisfy
from hdfsd.tools.balancing.satisfier_requests import Requests, SatisfierSettings

log = logging.getLogger(__name__)

IDLE_S = 0.5
AFTER_ERROR_S = 3.0
MARK = xattr.XAttrProto(namespace=xattr.XAttrProto.USER, name=SATISFY_XATTR)


class Satisfier:
    def __init__(self, engine: Engine, settings: SatisfierSettings) -> None:
        self._engine = engine
        self._files = engine.nameservice.files
        self._requests = Requests(settings, engine.settings.report_delay_ms)

    def run(self) -> NoReturn:
        """Works until the process is stopped. Open requests are kept while no NameNode answers."""
        while True:
            try:
                self._take_requests()
                if due := self._requests.due(now_ms()):
                    self._work_on(due)
                else:
                    time.sleep(IDLE_S)
            except InvariantBroken:
                raise
            except HdfsdError as error:
                log.warning("trying again in %g s: %s", AFTER_ERROR_S, error)
                time.sleep(AFTER_ERROR_S)

    def _take_requests(self) -> None:
        request = namenode.GetNextSPSPathRequestProto()
        while self._requests.has_room:
            answer = self._engine.nameservice.call("getNextSPSPath", request)
            if not answer.HasField("spsPath"):
                return
            self._requests.add(answer.spsPath)

    def _work_on(self, due: list[int]) -> None:
        """Makes one pass over all due requests, so that the blocks of small files move together."""
        moved_before, open_files = self._engine.moved_blocks, set[str]()
        files = files_below(self._files, map(_path_of, due))
        left = satisfy(self._engine, _noting_open_files(files, open_files))
        unsatisfied = {_request_of(path): path for path in left.failed | left.stuck | open_files}
        has_moved = self._engine.moved_blocks > moved_before
        for inode_id in self._requests.after_pass(due, unsatisfied, has_moved, now_ms()):
            self._remove_mark(inode_id)
            self._requests.remove(inode_id)
            if inode_id in unsatisfied:
                log.warning(
                    "giving up on inode %d: %s is open, or its blocks can't be moved",
                    inode_id,
                    unsatisfied[inode_id],
                )
            else:
                log.info("the storage policy of inode %d is satisfied", inode_id)

    def _remove_mark(self, inode_id: int) -> None:
        request = xattr.RemoveXAttrRequestProto(src=_path_of(inode_id), xAttr=MARK)
        try:
            self._files.call_active("removeXAttr", request)
        except RetriableError, SafeModeFault, StandbyError:
            raise
        except RemoteFault as error:
            # The user may have deleted the inode or the xattr.
            log.info("can't remove the request from inode %d: %s", inode_id, error)


def _path_of(inode_id: int) -> str:
    return f"{RESERVED_INODES}/{inode_id}"


def _request_of(path: str) -> int:
    return int(path.removeprefix(f"{RESERVED_INODES}/").partition("/")[0])


def _noting_open_files(files: Iterable[File], paths: set[str]) -> Iterator[File]:
    for path, status in files:
        if status.locations.underConstruction:
            paths.add(path)
        yield path, status
