"""A service under gevent, whose requests each get a file system of their own from fsspec."""

import os
import signal
import sys

import gevent.monkey

gevent.monkey.patch_all()

import fsspec  # noqa: E402 - gevent must patch the standard library first


def serve(number: int) -> list[bytes]:
    with fsspec.filesystem("hdfsd") as fs:
        fs.pipe(files := {f"{top}/{number}/{name}": bytes([number]) for name in "ab"})
        return list(fs.cat(list(files)).values())


top, *datanode_pids = sys.argv[1:]
requests = [gevent.spawn(serve, number) for number in range(4)]
assert [request.get() for request in requests] == [2 * [bytes([n])] for n in range(4)]

settings = {"hdfsd.client.silence.timeout": "400ms"}
for pid in map(int, datanode_pids):
    os.kill(pid, signal.SIGSTOP)
    try:
        fs = fsspec.filesystem("hdfsd", settings=settings, skip_instance_cache=True)
        assert len(fs.cat(f"{top}/*/*")) == 8
    finally:
        os.kill(pid, signal.SIGCONT)
sys.stdout.write("served\n")
