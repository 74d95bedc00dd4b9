"""Core. Checks the user's settings before a daemon starts.

The daemon does not start if a setting that protects data or access is not implemented, unless the
user accepts that in `hdfsd.unprotected.accepted`. Other settings without effect, and misspelt keys,
lead to warnings.
"""

from __future__ import annotations

import difflib
import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from enum import StrEnum
from types import MappingProxyType

from hdfsd.base.config.configuration import Configuration, SetProperty
from hdfsd.base.config.fields import ACCEPTED_KEY, is_accepted, unprotected, uses_kerberos
from hdfsd.base.config.http.http_authentication import ANONYMOUS_KEYS, FILTERS
from hdfsd.base.config.http.web_logins import TYPE_KEY, works_without_kerberos
from hdfsd.base.config.key_names import names_of_nodes, table_name, without_port
from hdfsd.base.config.keys import DEPRECATED, HADOOP_KEYS, KEYS, PORT_NUMBER, Effect, listed_name
from hdfsd.base.config.numbers import Meaning
from hdfsd.base.config.protection.groups import (
    LDAP,
    MAPPING_KEY,
    PROVIDER_PREFIX,
    foreign_mappings,
)
from hdfsd.base.config.protection.java_protections import GUARDS, Use, effects_of, uses_of_tls
from hdfsd.base.java.java_options import origin

_KERBEROS = "hadoop.security.authentication=kerberos"
_SIGNER_KEY = "hadoop.http.authentication.signer.secret.provider"
_OP_SIZE_KEY = "dfs.namenode.max.op.size"
SIMILARITY_MIN = 0.9
"""The similarity above which an unknown key counts as a misspelt known one (difflib's ratio)."""
MISSPELT_MAX = 20
"""The most unknown keys that are compared with all known ones. Each takes a few milliseconds."""
_FAMILIES = (
    "dfs.client.failover.proxy.provider.",
    "dfs.datanode.du.reserved.",
    "dfs.ha.namenodes.",
    "fs.azure.",
    "fs.gs.",
    "fs.s3a.",
    "fs.viewfs.mounttable.",
    "hadoop.kms.proxyuser.",
    "hadoop.proxyuser.",
    "hadoop.security.crypto.codec.classes.",
    f"{LDAP}bind.users.",
    PROVIDER_PREFIX,
    "httpfs.proxyuser.",
    "security.",
)
"""The prefixes of keys whose remainder the user chooses."""
_OWN_NAMESPACES = ("dfs.", "fs.", "ha.", "hadoop.", "hdfsd.", "httpfs.", "io.", "ipc.", "net.")
"""The prefixes of Hadoop's and hdfsd's keys. An unknown key without one belongs to another
program."""
_OF_HDFS = ("dfs.", "ha.", "hadoop.http.", "hadoop.rpc.", "hadoop.security.", "ipc.")


class Daemon(StrEnum):
    NAMENODE = "namenode"
    DATANODE = "datanode"
    JOURNALNODE = "journalnode"
    FAILOVER = "zkfc"
    SECONDARY = "secondarynamenode"
    HTTPFS = "httpfs"
    S3 = "s3"
    KMS = "kms"


_ALL_DAEMONS = frozenset(Daemon)
_HTTP_DAEMONS = _ALL_DAEMONS - {Daemon.FAILOVER}
_BLOCK_DAEMONS = frozenset({Daemon.NAMENODE, Daemon.DATANODE})
_ZOOKEEPER_DAEMONS = frozenset({Daemon.FAILOVER, Daemon.NAMENODE, Daemon.HTTPFS, Daemon.KMS})
GUARDED: Mapping[str, frozenset[Daemon]] = MappingProxyType(
    {
        "dfs.block.access.token.enable": _BLOCK_DAEMONS,
        "dfs.data.transfer.protection": _BLOCK_DAEMONS,
        "dfs.data.transfer.saslproperties.resolver.class": _BLOCK_DAEMONS,
        "dfs.datanode.duplicate.replica.deletion": frozenset({Daemon.DATANODE}),
        "dfs.datanode.fsdataset.factory": frozenset({Daemon.DATANODE}),
        "dfs.encrypt.data.overwrite.downstream.derived.qop": frozenset({Daemon.DATANODE}),
        "dfs.encrypt.data.transfer": _BLOCK_DAEMONS,
        _OP_SIZE_KEY: frozenset({Daemon.NAMENODE, Daemon.JOURNALNODE}),
        "dfs.namenode.provided.enabled": _BLOCK_DAEMONS,
        "dfs.web.authentication.simple.anonymous.allowed": _HTTP_DAEMONS,
        "hadoop.http.authentication.simple.anonymous.allowed": _HTTP_DAEMONS,
        "hadoop.http.authentication.type": _HTTP_DAEMONS,
        "hadoop.http.filter.initializers": _HTTP_DAEMONS,
        "hadoop.rpc.protection": _ALL_DAEMONS,
        "hadoop.security.authentication": _ALL_DAEMONS,
        "hadoop.security.group.mapping": frozenset({Daemon.NAMENODE, Daemon.KMS}),
        "hadoop.security.saslproperties.resolver.class": _ALL_DAEMONS,
        "httpfs.hadoop.authentication.type": frozenset({Daemon.HTTPFS}),
    }
)
"""The daemons that use each protective setting. Only the NameNode uses a setting that is not
listed."""
PROTECTIONS: Mapping[str, str] = MappingProxyType(
    {
        "dfs.block.access.token.enable": "whoever reaches a DataNode could read every block",
        "dfs.block.placement.ec.classname": "its rules for placing replicas would not be kept",
        "dfs.block.replicator.classname": "its rules for placing replicas would not be kept",
        "dfs.data.transfer.protection": "block transfers would not be authenticated",
        "dfs.encrypt.data.transfer": "blocks would cross the network unencrypted",
        "dfs.namenode.startup.delay.block.deletion.sec": (
            "blocks could be deleted right after a start"
        ),
        "dfs.permissions.ContentSummary.subAccess": "summaries would ignore sticky bits",
        "dfs.storage.policy.permissions.superuser-only": "owners could change storage policies",
        "hadoop.http.authentication.type": "web pages would be open to everyone",
        **dict.fromkeys(ANONYMOUS_KEYS, "web pages would answer requests without a user name"),
        "hadoop.rpc.protection": "calls would cross the network unsigned and unencrypted",
        "hadoop.security.authentication": "a client could claim to be any user",
        MAPPING_KEY: "users would have the groups that this machine knows instead",
        "httpfs.hadoop.authentication.type": "`hdfsd httpfs` could not prove who it is",
        "net.topology.script.file.name": "all replicas of a block could be in one rack",
        "net.topology.table.file.name": "all replicas of a block could be in one rack",
    }
)
"""The protections that hdfsd has, each with what happens without it. A site turns one off by
listing it in `hdfsd.unprotected.accepted`."""
_ONLY_WITH_KERBEROS = frozenset(
    {"dfs.data.transfer.protection", "hadoop.rpc.protection", TYPE_KEY, *ANONYMOUS_KEYS}
)
"""The protections that Hadoop silently drops without Kerberos."""
_ONLY_IN_SECURE_CLUSTERS = frozenset(
    {
        "dfs.data.transfer.saslproperties.resolver.class",
        "dfs.encrypt.data.overwrite.downstream.derived.qop",
        "dfs.namenode.authorization.provider.class",
        "dfs.namenode.send.qop.enabled",
        "hadoop.security.saslproperties.resolver.class",
    }
)
"""The guards that only cause a warning without Kerberos and encrypted transfers. In such a
cluster, any client can claim to be any user."""
_SAME_AS_DEFAULT: Mapping[str, frozenset[str]] = MappingProxyType(
    {
        "dfs.datanode.fsdataset.factory": frozenset(
            {"org.apache.hadoop.hdfs.server.datanode.fsdataset.impl.FsDatasetFactory"}
        ),
        "dfs.namenode.corrupt.block.delete.immediately.enabled": frozenset({"false"}),
        # These ask the operating system for a user's groups, as hdfsd does.
        "hadoop.security.group.mapping": frozenset(
            {
                "org.apache.hadoop.security.JniBasedUnixGroupsMapping",
                "org.apache.hadoop.security.ShellBasedUnixGroupsMapping",
            }
        ),
        "dfs.data.transfer.saslproperties.resolver.class": frozenset(
            {"org.apache.hadoop.security.SaslPropertiesResolver"}
        ),
        "dfs.namenode.hosts.provider.classname": frozenset(
            {"org.apache.hadoop.hdfs.server.blockmanagement.CombinedHostFileManager"}
        ),
        "hadoop.security.saslproperties.resolver.class": frozenset(
            {"org.apache.hadoop.security.SaslPropertiesResolver"}
        ),
        # The first filter only adds CORS headers, and hdfsd does the work of the others.
        "hadoop.http.filter.initializers": frozenset(
            {"org.apache.hadoop.security.HttpCrossOriginFilterInitializer", *FILTERS}
        ),
        "dfs.web.authentication.simple.anonymous.allowed": frozenset({"true"}),
        "net.topology.node.switch.mapping.impl": frozenset({"org.apache.hadoop.net.TableMapping"}),
    }
)


@dataclass(frozen=True, slots=True)
class Review:
    """The messages for the user. The daemon does not start if there are `refusals`."""

    refusals: tuple[str, ...]
    warnings: tuple[str, ...]
    # The settings that the warnings are about:
    accepted: tuple[str, ...] = ()
    """The protections that the user has agreed to do without."""
    ignored: tuple[str, ...] = ()
    misplaced: tuple[str, ...] = ()
    """The keys that are set in core-site.xml, where Hadoop ignores them."""
    misspelt: tuple[str, ...] = ()
    """The misspelt keys, each with a suggestion."""
    unknown: tuple[str, ...] = ()
    """The unknown keys that look like those of HDFS. They may come from a newer Hadoop."""


def _replaced_numbers(conf: Configuration) -> Iterator[str]:
    """Yields a warning for each number that can't apply as it is written."""
    for name, entry in conf.set_keys():
        key = KEYS.get(listed_name(name) or "")
        if key is None or key.zero is None or conf.get(name) == key.default:
            continue
        found = re.fullmatch(r"(-0*[1-9]\d*|0+)[a-zA-Z]*", conf.get(name) or "")
        meaning = found and (key.negative if int(found[1]) else key.zero)
        if meaning in (Meaning.DEFAULT, Meaning.ONE):
            instead = (
                "the default" if meaning is Meaning.DEFAULT else Meaning.ONE.describe(key.type)
            )
            yield f"{name}={conf.get(name)} ({entry.place}) stands for {instead}"


def review(conf: Configuration, daemon: Daemon) -> Review:
    """Checks every key that the user's files and options set, and the daemon's Java properties."""
    refusals, accepted, unknown, misplaced = [], [], [], []
    missing: dict[str, str] = {}
    nodes = names_of_nodes(conf)
    for name, entry in conf.set_keys():
        key = table_name(name, nodes) or (name if name.startswith(_FAMILIES) else None)
        if key is None:
            unknown.append((name, entry.place))
            continue
        known = KEYS.get(key)
        value = conf.get(name)
        if known is None or value is None or conf.get_raw(name) == known.default:
            continue
        if _is_harmless(key, value, known.default):
            continue
        if _is_misplaced(name, entry):
            misplaced.append(f"{name} ({entry.place})")
        if key == _SIGNER_KEY and daemon not in (Daemon.HTTPFS, Daemon.KMS) and value != "random":
            missing[f"{name} ({entry.place})"] = "only HttpFS and the KMS share cookies that way"
        elif known.effect is Effect.MISSING and _concerns(key, daemon):
            missing[f"{name} ({entry.place})"] = known.note
        elif daemon in GUARDED.get(key, {Daemon.NAMENODE}):
            is_lacking = known.effect is Effect.GUARD
            consequence = known.note if is_lacking else PROTECTIONS.get(key)
            if consequence is None:
                continue
            if is_accepted(conf, name):
                accepted.append(f"{name}={value} ({consequence})")
            elif key in _ONLY_IN_SECURE_CLUSTERS and not _is_secure(conf):
                missing[f"{name} ({entry.place})"] = consequence
            elif key == _OP_SIZE_KEY and value.isdecimal() and int(value) < int(known.default):
                missing[f"{name} ({entry.place})"] = "the limit is fixed at the default of 50 MiB"
            elif is_lacking:
                refusals.append(unprotected(conf, name, consequence))
            elif key in _ONLY_WITH_KERBEROS and not _can_authenticate(conf, key):
                refusals.append(unprotected(conf, name, consequence, f"needs {_KERBEROS}"))
    if daemon in GUARDED[MAPPING_KEY]:
        consequence = f"{PROTECTIONS[MAPPING_KEY]}, because hdfsd can't load Java classes"
        lacking = (key for key in foreign_mappings(conf) if not is_accepted(conf, key))
        refusals += (unprotected(conf, key, consequence) for key in lacking)
    properties = conf.java_options(daemon)
    for name, effect in effects_of(properties):
        if name.startswith("zookeeper.") and daemon not in _ZOOKEEPER_DAEMONS:
            continue
        uses, risk = GUARDS.get(name, (Use(0), ""))
        is_idle = effect is Effect.GUARD and not uses & uses_of_tls(conf, daemon, properties)
        if effect is Effect.MISSING or is_idle:
            missing[f"the Java property {name}"] = ""
        elif effect is Effect.GUARD and is_accepted(conf, name):
            accepted.append(f"the Java property {name} ({risk})")
        elif effect is Effect.GUARD:
            refusals.append(
                f"the Java property {name} is not implemented: {risk}. Remove it"
                f"{origin(properties[name])}, or run without this protection: {ACCEPTED_KEY}={name}"
            )
    warnings = list(_replaced_numbers(conf))
    if accepted:
        warnings.append(
            f"running without protection, as {ACCEPTED_KEY} says: {'; '.join(accepted)}"
        )
    if missing:
        reasons = "; ".join(f"{key}: {why}" if why else key for key, why in missing.items())
        warnings.append(f"ignored, because hdfsd does not support them: {reasons}")
    if misplaced:
        warnings.append(
            "Hadoop's own daemons and clients ignore these keys in core-site.xml; move them to"
            f" hdfs-site.xml: {', '.join(misplaced)}"
        )
    misspelt = tuple(_suggestions(unknown))
    return Review(
        refusals=tuple(refusals),
        warnings=(*warnings, *misspelt),
        accepted=tuple(accepted),
        ignored=tuple(missing),
        misplaced=tuple(misplaced),
        misspelt=misspelt,
        unknown=tuple(f"{name} ({at})" for name, at in unknown if name.startswith(_OF_HDFS)),
    )


def _can_authenticate(conf: Configuration, key: str) -> bool:
    is_of_web = key in (TYPE_KEY, *ANONYMOUS_KEYS)
    return uses_kerberos(conf) or (is_of_web and works_without_kerberos(conf))


def _is_secure(conf: Configuration) -> bool:
    key = "dfs.encrypt.data.transfer"
    encrypts = (conf.get(key) or "").lower() == "true" and not is_accepted(conf, key)
    return encrypts or uses_kerberos(conf)


def _is_harmless(key: str, value: str, default: str) -> bool:
    wanted = {part.strip() for part in value.split(",") if part.strip()}
    harmless = {default, *_SAME_AS_DEFAULT.get(key, ())}
    return value.casefold() == default.casefold() or wanted <= harmless


def _is_misplaced(name: str, entry: SetProperty) -> bool:
    """Returns whether Hadoop's hdfs-default.xml overrides the value, so that only hdfsd uses it."""
    known = HADOOP_KEYS.get(name)
    is_of_hdfs = name.startswith("dfs.") and known is not None and known.default != ""
    return is_of_hdfs and entry.source.endswith("core-site.xml") and not entry.final


def _concerns(key: str, daemon: Daemon) -> bool:
    """Returns whether an unsupported setting is meant for this daemon, judging by the key's
    prefix."""
    for other, beginnings in (
        (Daemon.NAMENODE, ("dfs.namenode.", "fs.", "dfs.storage.", "dfs.webhdfs.", "dfs.image.")),
        (Daemon.DATANODE, ("dfs.datanode.", "dfs.block.scanner.", "dfs.domain.", "dfs.pipeline.")),
        (Daemon.JOURNALNODE, ("dfs.journalnode.",)),
        (Daemon.FAILOVER, ("ha.", "dfs.ha.zkfc.")),
        (Daemon.HTTPFS, ("httpfs.",)),
        (Daemon.KMS, ("hadoop.kms.",)),
    ):
        if key.startswith(beginnings):
            return daemon is other
    return daemon is Daemon.NAMENODE or key.startswith(("hadoop.", "ipc."))


def _suggestions(unknown: list[tuple[str, str]]) -> Iterator[str]:
    """Yields a `did you mean …` for each unknown key that resembles a known one."""
    known = {**KEYS, **DEPRECATED}
    for name, source in unknown[:MISSPELT_MAX]:
        if name.lower().startswith(_OWN_NAMESPACES):
            typed = name.lower() if name.isupper() else name
            close = difflib.get_close_matches(without_port(typed), known, 1, SIMILARITY_MIN)
            if (with_port := name.replace("ipc.", f"ipc.{PORT_NUMBER}.", 1)) in KEYS:
                close = [with_port]
            if close:
                yield f"{name} ({source}) is unknown: did you mean {close[0]}?"
            elif name != without_port(name):
                yield f"{name} ({source}) is unknown, and has no effect"
