"""Shared files: the steps, and the process that does them."""

from __future__ import annotations

import asyncio
import errno
import os
import signal
from pathlib import Path

import pytest

from hdfsd.base.ports.shared_files import (
    Create,
    Cut,
    Expect,
    Find,
    MakeDirectory,
    Names,
    Read,
    Refresh,
    Remove,
    Rename,
    Replace,
    Step,
    Write,
)
from hdfsd.io.files.shared_files import RealSharedFiles
from hdfsd.io.files.shared_steps import StepRunner


def test_every_step(tmp_path: Path) -> None:
    async def story() -> None:
        files = RealSharedFiles(30_000)
        where, log = f"{tmp_path}/a/b", f"{tmp_path}/a/b/log"
        try:
            assert await files.run(MakeDirectory(where), Names(where)) == [None, []]
            await files.run(Create(log, b"12"), Write(log, 2, b"345", block_bytes=4))
            assert (await files.run(Read(log, 1, 99), Refresh(log)))[0] == b"2345\xff"
            await files.run(Write(log, 0, b"x", sync=False), Cut(log, 5), Replace(f"{log}2", b"y"))
            assert await files.run(Find(log), Find(f"{log}3")) == [b"x2345", None]
            assert await files.run(Expect(log, b"other"), Remove(log)) == [b"x2345"]
            await files.run(Expect(log, b"x2345"), Rename(log, f"{log}1"), Remove(f"{log}2"))
            assert await files.run(Names(where)) == [["log1"]]
            for step in (Create(f"{log}1", b""), Rename(f"{log}2", f"{log}1")):
                await files.run(Replace(f"{log}2", b""))
                with pytest.raises(FileExistsError):
                    await files.run(step)
            await files.run(Rename(f"{log}2", f"{log}1", replaces=True))
            with pytest.raises(FileNotFoundError) as caught:
                await files.run(Read(log, 0, 1), Remove(where))
            assert caught.value.filename == log
            assert await files.run(Remove(where), Remove(where), Find(log)) == [None, None, None]
        finally:
            await files.close()

    asyncio.run(story())


def test_a_server_that_does_not_answer(tmp_path: Path) -> None:
    """A pipe without a writer stands for it: opening it hangs."""
    pipe = tmp_path / "pipe"
    os.mkfifo(pipe)

    async def story() -> None:
        files = RealSharedFiles(300)
        try:
            with pytest.raises(TimeoutError, match="no answer within 300 ms"):
                await files.run(Read(str(pipe), 0, 1), Create(f"{tmp_path}/later", b""))
            while True:
                try:
                    found = await files.run(Names(str(tmp_path)))
                    break
                except TimeoutError:
                    await asyncio.sleep(0.01)  # The killed process has not ended yet.
            assert found == [["pipe"]], "a new process does it, and nothing is left to do"
        finally:
            await files.close()

    asyncio.run(story())


def test_the_other_process_is_killed(tmp_path: Path) -> None:
    async def story() -> None:
        files = RealSharedFiles(30_000)
        try:
            await files.run(Names(str(tmp_path)))
            assert files._helper is not None
            os.kill(files._helper.pid, signal.SIGKILL)
            with pytest.raises(OSError, match=r"has ended|Broken pipe|reset"):
                await files.run(Names(str(tmp_path)))
            assert await files.run(Names(str(tmp_path))) == [[]]
        finally:
            await files.close()

    asyncio.run(story())


def test_nothing_more_is_done_for_a_process_that_has_ended(tmp_path: Path) -> None:
    left = [True, False]
    steps: tuple[Step, ...] = (Create(f"{tmp_path}/one", b""), Create(f"{tmp_path}/two", b""))
    with pytest.raises(OSError) as caught:
        StepRunner().run(steps, lambda: left.pop(0))
    assert caught.value.errno == errno.ECANCELED
    assert os.listdir(tmp_path) == ["one"]


def test_a_stale_file_is_opened_again(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "file").write_bytes(b"new")
    stale, read = [1, 1], os.pread

    def pread(descriptor: int, limit: int, offset: int) -> bytes:
        if stale.pop() if stale else 0:
            raise OSError(errno.ESTALE, "Stale file handle")
        return read(descriptor, limit, offset)

    monkeypatch.setattr(os, "pread", pread)
    assert StepRunner().run([Find(f"{tmp_path}/file")], lambda: True) == [b"new"]
    stale[:] = [1] * 9
    with pytest.raises(OSError, match="Stale file handle"):
        StepRunner().run([Find(f"{tmp_path}/file")], lambda: True)


def test_several_users_share_the_process(tmp_path: Path) -> None:
    async def story() -> None:
        one = RealSharedFiles(30_000).for_one_more()
        other = one.for_one_more()
        await one.run(Names(str(tmp_path)))
        await one.close()
        assert await other.run(Names(str(tmp_path))) == [[]]
        helper = one._helper
        assert helper is not None
        await other.close()
        assert helper.has_ended()

    asyncio.run(story())
