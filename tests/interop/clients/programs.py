"""Adapter. `programs.py KIND DIRECTORY` carries out the commands of other_clients.py with a client.

It runs in the clients' own Python environment.
"""

import os
import sys
from tempfile import NamedTemporaryFile
from urllib.request import urlopen


def hdfs_native(directory):
    from hdfs_native import Client, WriteOptions

    client = Client()

    def write(name, content):
        with client.create(name, WriteOptions(overwrite=True)) as file:
            file.write(content)

    return (
        write,
        lambda name: bytes(client.read(name).read()),
        lambda: len(list(client.list_status(directory))),
    )


def pyarrow(directory):
    from pyarrow import fs

    client = fs.HadoopFileSystem("default")

    def write(name, content):
        with client.open_output_stream(name) as file:
            file.write(content)

    def read(name):
        with client.open_input_stream(name) as file:
            return file.read()

    return write, read, lambda: len(client.get_file_info(fs.FileSelector(directory)))


def snakebite(directory):
    from snakebite.client import AutoConfigClient

    client = AutoConfigClient()

    def write(name, content):
        # This client can't write content, so it creates an empty file.
        list(client.mkdir([directory], create_parent=True))
        list(client.touchz([name]))

    def read(name):
        return b"".join(part for parts in client.cat([name]) for part in parts)

    return write, read, lambda: len(list(client.ls([directory])))


def chdb(directory):
    from chdb import connect

    setting = f"<hdfs><libhdfs3_conf>{os.environ['LIBHDFS3_CONF']}</libhdfs3_conf></hdfs>"
    with NamedTemporaryFile("w", suffix=".xml") as file:
        file.write(f"<clickhouse>{setting}</clickhouse>")
        file.flush()
        database = connect(f":memory:?config-file={file.name}")

    def table(name):
        return f"hdfs('hdfs://{SERVICE}{name}', 'RawBLOB', 'line String')"

    def write(name, content):
        options = "SETTINGS hdfs_truncate_on_insert = 1"
        database.query(
            f"INSERT INTO FUNCTION {table(name)} {options} VALUES ('{content.decode()}')"
        )

    def read(name):
        return database.query(f"SELECT line FROM {table(name)}", "RawBLOB").bytes()

    def count():
        answer = database.query(f"SELECT count() FROM {table(directory + '/*')}", "CSV")
        return int(answer.bytes())

    return write, read, count


def hdfs(directory):
    from hdfs import InsecureClient

    client = InsecureClient(";".join(f"http://{address}" for address in http_addresses()), "root")

    def read(name):
        with client.read(name) as reader:
            return reader.read()

    return (
        lambda name, content: client.write(name, content, overwrite=True),
        read,
        lambda: len(client.list(directory)),
    )


def pyhdfs(directory):
    import pyhdfs as library

    client = library.HdfsClient(hosts=http_addresses(), user_name="root")
    return (
        lambda name, content: client.create(name, content, overwrite=True),
        lambda name: client.open(name).read(),
        lambda: len(client.listdir(directory)),
    )


def fsspec(directory):
    import fsspec as library

    client = library.filesystem(
        "webhdfs", **active_address(), user="root", skip_instance_cache=True
    )

    def read(name):
        # Parts of the file, as a reader of Parquet asks for them.
        with client.open(name, "rb", block_size=3) as file:
            file.seek(2)
            end = file.read()
            file.seek(0)
            return file.read(2) + end

    return client.pipe_file, read, lambda: len(client.ls(directory, detail=False))


def pandas(directory):
    import pandas as library

    address = active_address()
    place = f"webhdfs://{address['host']}:{address['port']}"
    options = {"user": "root", "skip_instance_cache": True}

    def write(name, content):
        table = library.DataFrame({"content": [content], "length": [len(content)]})
        table.to_parquet(f"{place}{name}", storage_options=options)

    def read(name):
        table = library.read_parquet(f"{place}{name}", storage_options=options)
        assert list(table["length"]) == [len(table["content"][0])]
        return table["content"][0]

    def count():
        return len(library_files(options, address).ls(directory, detail=False))

    return write, read, count


def library_files(options, address):
    import fsspec as library

    return library.filesystem("webhdfs", **address, **options)


def http_addresses():
    """Returns the addresses of all NameNodes."""
    return os.environ["NAMENODES"].split(",")


def active_address():
    """Returns the address of the active NameNode, because some clients know only one."""
    for address in http_addresses():
        try:
            with urlopen(f"http://{address}/isActive", timeout=5):
                host, _, port = address.rpartition(":")
                return {"host": host, "port": int(port)}
        except OSError:
            continue
    raise OSError("no NameNode is active")


SERVICE = "hdfsd"
PROGRAMS = (hdfs_native, pyarrow, snakebite, chdb, hdfs, pyhdfs, fsspec, pandas)
KINDS = {program.__name__: program for program in PROGRAMS}


def main():
    kind, directory = sys.argv[1:]
    for line in sys.stdin:
        try:
            match line.split():
                case ["connect"]:
                    write, read, count = KINDS[kind](directory)
                    answer = "ok"
                case ["write", name, content]:
                    write(f"{directory}/{name}", content.encode())
                    answer = "ok"
                case ["read", path]:
                    answer = f"ok {read(os.path.join(directory, path)).decode()}"
                case ["count"]:
                    answer = f"ok {count()}"
                case _:
                    sys.exit(f"unknown command: {line}")
        except Exception as error:  # noqa: BLE001 - the test checks the error of each client
            answer = " ".join(f"error {type(error).__name__}: {error}".split())
        sys.stdout.write(f"{answer}\n")
        sys.stdout.flush()


if __name__ == "__main__":
    main()
