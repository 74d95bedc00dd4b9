"""Adapter. Describes and randomly changes trees in real clusters, for tests of copies."""

from __future__ import annotations

import hashlib
import posixpath
import random
from collections.abc import Iterator, Mapping
from contextlib import closing, contextmanager, suppress
from pathlib import Path

from hdfsd.base.errors import RemoteFault
from hdfsd.client.acl_texts import acl_entry_text, parse_acl_spec
from hdfsd.client.fs.filesystem_types import FileStatus
from hdfsd.io.site import read_configuration
from hdfsd.protocol.wire.messages import xattr
from hdfsd.tools.copying.places import Clients, Place
from tests.interop.hadoop import write_conf

PROVIDER = "org.apache.hadoop.hdfs.server.namenode.ha.ConfiguredFailoverProxyProvider"


def conf_for(directory: Path, clusters: Mapping[str, list[object]]) -> Path:
    """Writes site files that name several clusters, each with the addresses of its NameNodes."""
    values = {
        "dfs.nameservices": ",".join(clusters),
        "dfs.replication": "1",
        "dfs.client.failover.sleep.max.millis": "1000",
        "dfs.client.write.exclude.nodes.cache.expiry.interval.millis": "500",
    }
    for name, addresses in clusters.items():
        values[f"dfs.client.failover.proxy.provider.{name}"] = PROVIDER
        values[f"dfs.ha.namenodes.{name}"] = "nn1,nn2"
        for number, address in enumerate(addresses, 1):
            values[f"dfs.namenode.rpc-address.{name}.nn{number}"] = str(address)
    return write_conf(directory, {"fs.defaultFS": f"hdfs://{next(iter(clusters))}"}, values)


@contextmanager
def root_of(conf: Path) -> Iterator[Place]:
    with closing(Clients(read_configuration(str(conf)))) as clients:
        yield clients.place("/")


def put(top: Place, files: Mapping[str, bytes]) -> None:
    for name, data in files.items():
        top.hdfs.write((top / name).path, iter([data]), True)


def _statuses(top: Place) -> dict[str, FileStatus]:
    found = [top.hdfs.status(top.path)]
    for status in found:
        found += top.hdfs.children(status.path) if status.is_directory else []
    return {posixpath.relpath(status.path, top.path): status for status in found}


def contents(top: Place) -> dict[str, bytes]:
    files = {name: one for name, one in _statuses(top).items() if not one.is_directory}
    return {name: b"".join(top.hdfs.read(one.path)) for name, one in files.items()}


def described(top: Place, *, times_before_ms: int = 1 << 62) -> dict[str, tuple[object, ...]]:
    """Returns all that a copy can keep of each entry. Times count only for files, and only if they
    are earlier than the limit."""
    data, attributes = contents(top), top.hdfs.attributes
    return {
        name: (
            (one.mode, one.owner, one.group, one.replication, one.block_size, one.erasure_coding),
            name in data and (hashlib.sha256(data[name]).hexdigest(), len(data[name])),
            name in data and min(one.modified_ms, times_before_ms),
            one.has_acl and list(map(acl_entry_text, attributes.acl(one.path, one.mode))),
            {each.name: each.value for each in attributes.xattrs(one.path)},
        )
        for name, one in _statuses(top).items()
    }


def change_at_random(top: Place, dice: random.Random, count: int) -> None:
    """Makes changes with few names, so that they often meet. The NameNode refuses some of them."""
    hdfs, attributes = top.hdfs, top.hdfs.attributes
    for _ in range(count):
        statuses = list(_statuses(top).values())
        directory = dice.choice([one for one in statuses if one.is_directory])
        new, data = f"{directory.path}/{dice.choice('abcd')}", dice.randbytes(dice.randrange(900))
        old = dice.choice(statuses[1:]).path if statuses[1:] else new
        acl = dice.choice(("user:bob:r--", "default:user:eve:rwx"))
        attribute = xattr.XAttrProto(namespace="USER", name="x", value=data[:4])
        call, *arguments = dice.choice(
            [
                *[(hdfs.write, new, iter([data]), True)] * 4,
                *[(hdfs.make_directory, new, 0o755, False)] * 4,
                *[(hdfs.move, old, new)] * 8,
                *[(hdfs.append, old, iter([data + b"+"]), False)] * 2,
                *[(hdfs.delete, old, True)] * 2,
                (hdfs.set_mode, old, dice.choice((0o700, 0o1777, 0o444))),
                (hdfs.set_owner, old, dice.choice(("ann", "bob")), "staff"),
                (hdfs.set_replication, old, dice.choice((1, 2))),
                (attributes.modify_acl, old, parse_acl_spec(acl, with_permissions=True)),
                (attributes.remove_acl, old),
                (attributes.set_xattr, old, attribute),
                (attributes.remove_xattr, old, attribute),
            ]
        )
        with suppress(RemoteFault):
            call(*arguments)
