"""Core. Counts the files of an image by size: `oiv -p FileDistribution` (Hadoop's
FileDistributionCalculator)."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator

from hdfsd.namenode.image import sections
from hdfsd.namenode.image.sections import ImageReader
from hdfsd.namenode.namespace.checks.quota import binary_prefix
from hdfsd.protocol.wire.messages import fsimage as pb

MAX_SIZE_BYTES = 1 << 37
STEP_BYTES = 1 << 21
RANGES_MAX = 1 << 27
PROGRESS = 1 << 20


class Distribution:
    """Counts files by ranges of size: one for empty files, then one for each `step`."""

    def __init__(self, max_size: int = 0, step: int = 0) -> None:
        """Sets the ranges; 0 selects the default. Raises ValueError for sizes that can't be
        used."""
        self._max_size = max_size or MAX_SIZE_BYTES
        self._step = step or STEP_BYTES
        if self._max_size < 0 or self._step < 0:
            raise ValueError("-maxSize and -step must be positive")
        self._last = self._max_size // self._step
        if self._last > RANGES_MAX:
            raise ValueError(
                f"Too many distribution intervals (maxSize/step): {self._last}, should be less"
                f" than {RANGES_MAX + 1}."
            )
        self._files: Counter[int] = Counter()
        self._directories = self._blocks = self._space = self._largest = 0

    def read(self, reader: ImageReader) -> Iterator[str]:
        """Counts the files and yields progress lines. Raises CorruptData."""
        kind = pb.INodeSection.INode
        records = reader.records(sections.INODE)
        records.take(pb.INodeSection)
        for number, span in enumerate(records.spans()):
            inode = records.parse(kind, *span)
            if inode.type == kind.FILE:
                self._count(inode.file)
            elif inode.type == kind.DIRECTORY:
                self._directories += 1
            if number % PROGRESS == 0:
                yield f"Processed {number} inodes.\n"

    def _count(self, file: pb.INodeSection.INodeFile) -> None:
        size = sum([block.numBytes for block in file.blocks])
        self._blocks += len(file.blocks)
        self._space += size * file.replication
        self._largest = max(self._largest, size)
        self._files[min(-(-size // self._step), self._last)] += 1

    def report(self, *, readable: bool = False) -> str:
        """Returns the table and the totals. With `readable`, ranges are shown with units."""
        lines = [f"{'Size Range' if readable else 'Size'}\tNumFiles"]
        for number, count in sorted(self._files.items()):
            end = number * self._step
            if readable:
                start = max(end - self._step, 0)
                end = self._largest if number == self._last else end
                mark = "(" if number else "["
                lines.append(f"{mark}{binary_prefix(start)}, {binary_prefix(end)}]\t{count}")
            else:
                lines.append(f"{end}\t{count}")
        lines += [
            f"totalFiles = {self._files.total()}",
            f"totalDirectories = {self._directories}",
            f"totalBlocks = {self._blocks}",
            f"totalSpace = {self._space}",
            f"maxFileSize = {self._largest}",
        ]
        return "\n".join(lines) + "\n"
