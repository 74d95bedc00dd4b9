"""A program that ends while wrapped files are open, and while a thread is in the middle of a `put`.
Its argument is a directory's URL."""

from __future__ import annotations

import gzip
import io
import sys
import threading
import zipfile

import fsspec

url = sys.argv[1]
fs, path = fsspec.url_to_fs(url)
files = [
    fsspec.open(f"{url}/{name}", mode, compression="infer").open()
    for name, mode in (("text", "w"), ("f.gz", "wt"), ("f.bz2", "wt"), ("f.xz", "wt"))
]
files.append(fs.open(f"{path}/own.gz", "w", compression="gzip"))
files.append(io.TextIOWrapper(io.BufferedWriter(fs.open(f"{path}/buffered", "wb"))))
files.append(gzip.open(fs.open(f"{path}/program.gz", "wb"), "wt"))  # noqa: SIM115
archive = zipfile.ZipFile(fs.open(f"{path}/f.zip", "wb"), "w")
files.append(io.TextIOWrapper(archive.open("member", "w")))
for file in files:
    file.write("total,42")


class Stall(fsspec.Callback):
    def relative_update(self, inc: int = 1) -> None:
        has_begun.release()
        threading.Event().wait()


has_begun = threading.Semaphore(0)
for name in ("old", "new"):
    arguments = __file__, f"{path}/put/{name}", Stall()
    threading.Thread(target=fs.put_file, args=arguments, daemon=True).start()
    has_begun.acquire()
