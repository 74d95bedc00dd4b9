"""The code under test."""

from fsspec import AbstractFileSystem


def publish(fs: AbstractFileSystem, path: str, text: str) -> None:
    """Writes a report under a temporary name first, so that readers never see a part of it."""
    fs.write_text(f"{path}.tmp", text)
    fs.mv(f"{path}.tmp", path)
