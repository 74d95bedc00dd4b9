"""Adapter. The shell command count: files, bytes and quotas below each path."""

from __future__ import annotations

from collections.abc import Sequence

from hdfsd.base.command_syntax import (
    PATHS,
    Argument,
    Option,
    Syntax,
)
from hdfsd.base.errors import UsageError
from hdfsd.cli.dfs.ls import size_text
from hdfsd.client.fs.filesystems import QUOTA_TYPES, STORAGE_TYPES, ContentSummary, QuotaUsage
from hdfsd.protocol.wire.hadoop_versions import too_old
from hdfsd.tools.console.paths_and_commands import Command, Item

NONE, UNLIMITED = "none", "inf"
BY_TYPE = Option("-t", Argument("<storage type>", optional=True))


class Count(Command):
    SYNTAX = Syntax("-q", "-h", "-v", BY_TYPE, "-u", "-x", "-e", "-s", PATHS)
    ONLY_PRINTS = True

    def options(self, words: Sequence[str]) -> list[str]:
        chosen = self.parse(words)
        self.human = "h" in chosen
        self.with_quotas, self.only_quotas = "q" in chosen, "u" in chosen
        self.with_policy, self.with_snapshots = "e" in chosen, "s" in chosen
        self.without_snapshots = "x" in chosen
        self.storage_types: Sequence[str] | None = None
        if self.with_quotas or self.only_quotas:
            types = chosen.values.get("t")
            self.storage_types = None if types is None else _storage_types(types)
            if self.without_snapshots:
                print("q or u option is given, the -x option is ignored.")
                self.without_snapshots = False
        if "v" in chosen:
            print(self._header())
        return chosen.arguments

    def _header(self) -> str:
        if self.storage_types is not None:
            names = ((f"{name}_QUOTA", f"REM_{name}_QUOTA") for name in self.storage_types)
            text = "".join(_type_columns(*pair) for pair in names)
        else:
            text = ""
            if self.with_quotas or self.only_quotas:
                text = _quota_columns("QUOTA", "REM_QUOTA", "SPACE_QUOTA", "REM_SPACE_QUOTA")
            if not self.only_quotas:
                text += _count_columns("DIR_COUNT", "FILE_COUNT", "CONTENT_SIZE")
        if self.with_policy:
            text += _policy_column("ERASURECODING_POLICY")
        if self.with_snapshots:
            text += _snapshot_columns(
                "SNAPSHOT_LENGTH",
                "SNAPSHOT_FILE_COUNT",
                "SNAPSHOT_DIR_COUNT",
                "SNAPSHOT_SPACE_CONSUMED",
            )
        return f"{text}PATHNAME"

    def process(self, item: Item) -> None:
        print(self.answer(item))

    def request(self, item: Item) -> str:
        filesystem, path = item.filesystem, item.path
        if self.only_quotas or self.storage_types is not None:
            text = self._usage(filesystem.quota_usage(path))
            summary = None
            if self.with_policy or self.with_snapshots:
                summary = filesystem.content_summary(path)
        else:
            summary = filesystem.content_summary(path)
            text = self._counts(summary)
        if summary and summary.missing_field and (self.with_snapshots or self.without_snapshots):
            raise too_old("-s" if self.with_snapshots else "-x", summary.missing_field)
        if self.with_policy and summary is not None:
            policy = summary.erasure_coding
            text += _policy_column(policy if policy == "Replicated" else f"EC:{policy}")
        if self.with_snapshots and summary is not None:
            text += _snapshot_columns(
                *self._sizes(
                    summary.snapshot_length,
                    summary.snapshot_file_count,
                    summary.snapshot_directory_count,
                    summary.snapshot_space_consumed,
                )
            )
        return f"{text}{item.text}"

    def _sizes(self, *sizes: int) -> list[str]:
        return [size_text(size, self.human) for size in sizes]

    def _counts(self, summary: ContentSummary) -> str:
        counts = [summary.directory_count, summary.file_count, summary.length]
        if self.without_snapshots:
            counts[0] -= summary.snapshot_directory_count
            counts[1] -= summary.snapshot_file_count
            counts[2] -= summary.snapshot_length
        quotas = self._quotas(summary.usage) if self.with_quotas else ""
        return quotas + _count_columns(*self._sizes(*counts))

    def _usage(self, usage: QuotaUsage) -> str:
        if self.storage_types is None:
            return self._quotas(usage)
        return "".join(
            _type_columns(*self._left(*usage.by_type.get(name, (-1, 0))))
            for name in self.storage_types
        )

    def _quotas(self, usage: QuotaUsage) -> str:
        # A quota of 0 names can't exist; old NameNodes report 0 for "no quota".
        names = self._left(usage.quota or -1, usage.count)
        return _quota_columns(*names, *self._left(usage.space_quota, usage.space_consumed))

    def _left(self, quota: int, used: int) -> list[str]:
        """Returns the cells for a quota and for its remainder."""
        return [NONE, UNLIMITED] if quota < 0 else self._sizes(quota, quota - used)


def _storage_types(text: str) -> Sequence[str]:
    if text.lower() in ("", "all"):
        return QUOTA_TYPES
    names = [name.upper() for name in text.split(",") if name]
    for name in names:
        if name not in STORAGE_TYPES:
            raise UsageError(f"No enum constant org.apache.hadoop.fs.StorageType.{name}")
    return names


def _count_columns(directories: str, files: str, size: str) -> str:
    return f"{directories:>12} {files:>12} {size:>18} "


def _quota_columns(quota: str, left: str, space_quota: str, space_left: str) -> str:
    return f"{quota:>12} {left:>15} {space_quota:>15} {space_left:>15} "


def _type_columns(quota: str, left: str) -> str:
    return f"{quota:>14} {left:>18} "


def _policy_column(policy: str) -> str:
    return f"{policy:>20} "


def _snapshot_columns(length: str, files: str, directories: str, space: str) -> str:
    return f"{length:>18} {files:>24} {directories:>24} {space:>28} "
