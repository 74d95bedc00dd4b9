"""Driver. Keeps the report about the usage of a NameNode's newest checkpoint.

A report is computed only when the page or the metrics ask for it, and at most once for each
checkpoint, even if that fails. The code of checkpoints never calls this module, so a failed report
can't affect a checkpoint.
"""

from __future__ import annotations

import asyncio
import json
import logging
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass
from typing import Any

from hdfsd.namenode.storage.name_directories import StoredImage

log = logging.getLogger(__name__)

Compute = Callable[[str], Awaitable[Sequence[bytes]]]
"""A function that returns the lines of `cli.usage.child` for the path of an image."""


@dataclass(frozen=True, slots=True)
class UsageReport:
    txid: int
    figures: dict[str, Any]
    """The values of `hdfsd usage --json`."""
    tree: bytes
    """The JSON for the treemap, which is too long to be parsed on the event loop."""


class UsageReports:
    def __init__(self, images: Callable[[], Sequence[StoredImage]], compute: Compute) -> None:
        """`images` lists the NameNode's images, the newest first."""
        self._images = images
        self._compute = compute
        self._tried_txid: int | None = None
        self._work: asyncio.Task[None] | None = None
        self.report: UsageReport | None = None
        """The newest report, which stays while the next one is computed or has failed."""
        self.failure = ""
        """Why the last attempt has failed; empty if it has not."""

    @property
    def is_working(self) -> bool:
        return self._work is not None and not self._work.done()

    def refresh(self) -> None:
        """Starts to compute a report if there is a new checkpoint."""
        if (
            not self.is_working
            and (images := self._images())
            and images[0].txid != self._tried_txid
        ):
            self._tried_txid = images[0].txid
            self._work = asyncio.get_running_loop().create_task(self._make(images[0]), name="usage")

    async def _make(self, image: StoredImage) -> None:
        try:
            lines = [line for line in await self._compute(image.path) if line.endswith(b"\n")]
            figures = json.loads(lines[0]) if lines else {}
            if len(lines) != 2:
                raise ValueError(figures.get("error", "its process was killed or has crashed"))
        except (OSError, ValueError) as error:
            self.failure = f"The usage of checkpoint {image.txid} is unknown: {error}"
            log.warning("%s", self.failure)
        else:
            self.report, self.failure = UsageReport(image.txid, figures, lines[1]), ""

    async def close(self) -> None:
        if self._work is not None:
            self._work.cancel()
            await asyncio.wait((self._work,))
