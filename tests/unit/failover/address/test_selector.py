"""The controller of the active NameNode points a Service at its pod."""

from __future__ import annotations

import asyncio
from collections.abc import Callable

import pytest

from hdfsd.base.errors import OutcomeUnknown
from hdfsd.failover.address import selector


class Service:
    """Runs one step of a story after each read, and ends the test after the last."""

    def __init__(self, *story: Callable[[Service], None]) -> None:
        self.pod, self.version, self.is_active = "other", 0, True
        self.writes: list[bool] = []
        self._story = list(story)

    async def selected(self) -> tuple[str | None, str]:
        if not self._story:
            raise asyncio.CancelledError
        answer = self.pod, str(self.version)
        self._story.pop(0)(self)
        return answer

    async def select(self, pod: str, version: str) -> bool:
        self.writes.append(version == str(self.version))
        if self.writes[-1]:
            self.pod, self.version = pod, self.version + 1
        return self.writes[-1]

    def ask(self) -> bool:
        was_active, self.is_active = self.is_active, True
        return was_active


def nothing(service: Service) -> None:
    pass


def fails(service: Service) -> None:
    raise OutcomeUnknown("no answer")


def edited(service: Service) -> None:
    service.pod, service.version = "other", service.version + 1


def deposed(service: Service) -> None:
    service.is_active = False


@pytest.mark.parametrize(
    ("story", "writes", "pod"),
    [
        ((nothing, nothing), [True], "own"),
        ((fails, nothing), [True], "own"),
        ((edited, nothing), [False, True], "own"),
        ((nothing, edited, nothing), [True, True], "own"),
        ((deposed,), [], "other"),
    ],
)
def test_the_selector_is_written_only_if_it_differs_and_the_namenode_is_active(
    story: tuple[Callable[[Service], None], ...],
    writes: list[bool],
    pod: str,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(selector, "POLL_S", 0)
    monkeypatch.setattr(selector, "CHECK_S", 0)
    service = Service(*story)
    with pytest.raises(asyncio.CancelledError):
        asyncio.run(selector.keep_selected(service, "own", service.ask))
    assert (service.writes, service.pod) == (writes, pod)
