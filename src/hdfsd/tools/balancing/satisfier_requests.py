"""Core. The requests on which the storage policy satisfier works, and when each is next due."""

from __future__ import annotations

from collections.abc import Container, Iterable
from dataclasses import dataclass

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import keyed_values, setting


@dataclass(frozen=True, slots=True, kw_only=True)
class SatisfierSettings:
    requests_max: int = setting("dfs.storage.policy.satisfier.queue.limit")
    retries_max: int = setting("dfs.storage.policy.satisfier.retry.max.attempts")
    retry_ms: int = setting("dfs.storage.policy.satisfier.recheck.timeout.millis")

    @classmethod
    def from_configuration(cls, conf: Configuration) -> SatisfierSettings:
        return cls(**keyed_values(cls, conf))


@dataclass(slots=True)
class _Request:
    due_ms: int = 0
    failures: int = 0
    is_being_confirmed: bool = False


class Requests:
    """The open requests by inode id. After blocks were moved, one more pass confirms the result. So
    the NameNode knows the new places when a request ends, and a policy that was set meanwhile is
    obeyed too."""

    def __init__(self, settings: SatisfierSettings, report_delay_ms: int) -> None:
        self._settings = settings
        self._report_delay_ms = report_delay_ms
        self._open: dict[int, _Request] = {}

    @property
    def has_room(self) -> bool:
        return len(self._open) < self._settings.requests_max

    def add(self, inode_id: int) -> None:
        self._open[inode_id] = _Request()

    def remove(self, inode_id: int) -> None:
        del self._open[inode_id]

    def due(self, now_ms: int) -> list[int]:
        return [inode_id for inode_id, request in self._open.items() if request.due_ms <= now_ms]

    def after_pass(
        self, inode_ids: Iterable[int], unsatisfied: Container[int], has_moved: bool, now_ms: int
    ) -> list[int]:
        """Plans the next pass of each request, and returns those that need none: they are
        satisfied, or their retries are used up. These stay due until they are removed."""
        ended = []
        for inode_id in inode_ids:
            request = self._open[inode_id]
            has_failed = inode_id in unsatisfied
            if has_failed and request.failures < self._settings.retries_max:
                request.failures += 1
                request.due_ms = now_ms + self._settings.retry_ms
            elif has_moved and not has_failed and not request.is_being_confirmed:
                request.is_being_confirmed = True
                request.due_ms = now_ms + self._report_delay_ms
            else:
                ended.append(inode_id)
        return ended
